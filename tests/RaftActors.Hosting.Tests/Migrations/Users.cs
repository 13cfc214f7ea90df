using System.Collections.Concurrent;
using System.Data.Common;
using System.Text;
using RaftActors.Sqlite;

namespace RaftActors.Hosting.Tests.Migrations;

internal interface IUserCommand;

internal sealed record AddUser(string Name) : IUserCommand, ICommand<bool>;

internal sealed record RemoveUser(string Name) : IUserCommand, ICommand<bool>;

internal sealed record Greet(string Name) : IUserCommand, ICommand<bool>;

internal sealed record Greeted(string Name) : IRaftEvent;

internal sealed record UserNames : IQuery<string>;

/// <summary>The application on one node. Version 2 writes all names in capitals, and needs them to be unique.</summary>
internal sealed record Release(int Version)
{
    /// <summary>The version of the state in memory, if it is another.</summary>
    public int? InMemory { get; init; }

    /// <summary>The stream whose migration is slow.</summary>
    public string? Slow { get; init; }

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The migration of the state on disk throws whatever the data is.</summary>
    public bool IsBroken { get; init; }

    /// <summary>The migration of the state on disk draws random numbers.</summary>
    public bool IsRandom { get; init; }

    /// <summary>Both migrations append it to every name.</summary>
    public string Suffix { get; init; } = "";

    /// <summary>The tenants run <see cref="PlainUsers"/>.</summary>
    public bool LacksMigration { get; init; }

    /// <summary>The streams whose migration has begun, once for each time.</summary>
    public ConcurrentQueue<string> Runs { get; } = new();

    public void OnHalfDone(string stream)
    {
        Runs.Enqueue(stream);
        if (stream == Slow)
        {
            Thread.Sleep(Duration);
        }
    }
}

internal sealed class DiskUsers(Release release) : SqliteStateMachine, IStateMachine<IUserCommand>, IApply<AddUser, bool>,
    IApply<RemoveUser, bool>, ITimedApply<Greet, bool>, IAnswer<UserNames, string>
{
    public const string Name = "disk";

    public override int StateMachineVersion => release.Version;

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous < 1)
        {
            Run("CREATE TABLE users (name TEXT NOT NULL)");
        }

        if (previous < 2 && current >= 2)
        {
            Run($"UPDATE users SET name = upper(name) || '{release.Suffix}'{(release.IsRandom ? " || random()" : "")}");
            release.OnHalfDone(Name);
            Run(release.IsBroken ? "DROP TABLE misspelled" : "CREATE UNIQUE INDEX names ON users (name)");
        }
    }

    public bool Apply(AddUser command) => Run($"INSERT INTO users VALUES ('{command.Name}')") is null;

    public bool Apply(RemoveUser command) => Run($"DELETE FROM users WHERE name = '{command.Name}'") is null;

    public bool Apply(Greet command, IApplyContext context)
    {
        context.Emit(new Greeted(command.Name));
        return true;
    }

    public string Answer(UserNames query) => $"{Run("SELECT group_concat(name, ' ' ORDER BY rowid) FROM users")}";

    private object? Run(string sql)
    {
        using DbCommand command = Connection.CreateCommand();
#pragma warning disable CA2100 // The tests choose the names.
        command.CommandText = sql;
#pragma warning restore CA2100
        return command.ExecuteScalar();
    }
}

/// <summary>It lacks the migration.</summary>
internal class PlainUsers(Release release) : IStateMachine<IUserCommand>, IApply<AddUser, bool>, IApply<RemoveUser, bool>,
    ITimedApply<Greet, bool>, IAnswer<UserNames, string>, ISnapshotOf<List<string>>
{
    public int StateMachineVersion => Release.InMemory ?? Release.Version;

    protected Release Release { get; } = release;

    protected List<string> Names { get; private set; } = [];

    public bool Apply(AddUser command)
    {
        ArgumentException.ThrowIfNullOrEmpty(command.Name);
        Names.Add(command.Name);
        return true;
    }

    public bool Apply(RemoveUser command) => Names.Remove(command.Name);

    public bool Apply(Greet command, IApplyContext context)
    {
        context.Emit(new Greeted(command.Name));
        return true;
    }

    public string Answer(UserNames query) => string.Join(' ', Names);

    public List<string> Save() => Names;

    public void Load(List<string> state) => Names = state;
}

internal sealed class MemoryUsers(Release release) : PlainUsers(release), IStateMachine<IUserCommand>
{
    public const string Name = "memory";

    public void OnVersionRaised(int previous, int current)
    {
        if (previous < 2 && current >= 2)
        {
            for (int i = 0; i < Names.Count; i++)
            {
                Names[i] = Names[i].ToUpperInvariant() + Release.Suffix;
            }

            Release.OnHalfDone(Name);
            _ = Names.ToDictionary(name => name);
        }
    }
}

/// <summary>Holds the text of the last command. Its migration fails on "bad".</summary>
internal sealed class ByteUser(Release release) : IStateMachine
{
    public const string Name = "bytes";

    private string _text = "";

    public int StateMachineVersion => release.Version;

    public void OnVersionRaised(int previous, int current)
    {
        if (current >= 2)
        {
            _text += "!";
            release.OnHalfDone(Name);
            ArgumentOutOfRangeException.ThrowIfEqual(_text, "bad!");
        }
    }

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            _text = Encoding.UTF8.GetString(entry.Data.Span);
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Encoding.UTF8.GetBytes(_text);
}
