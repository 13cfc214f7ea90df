using Dapper;
using RaftActors.Sqlite;

namespace RaftActors.Persistence.Tests.Erasure;

public interface IPersonCommand;

/// <summary>Its result and its event repeat the name.</summary>
public sealed record Enrol(string Name) : IPersonCommand, ICommand<string>;

public sealed record Forget(string Name) : IPersonCommand, ICommand<int>;

public sealed record Enrolled(string Name) : IRaftEvent;

public sealed record Everybody : IQuery<string[]>;

public sealed class PeopleInMemory : IStateMachine<IPersonCommand>,
    ITimedApply<Enrol, string>, IApply<Forget, int>, IAnswer<Everybody, string[]>, ISnapshotOf<List<string>>
{
    private List<string> _names = [];

    public string Apply(Enrol command, IApplyContext context)
    {
        _names.Add(command.Name);
        context.Emit(new Enrolled(command.Name));
        return command.Name;
    }

    public int Apply(Forget command) => _names.Remove(command.Name) ? 1 : throw new CommandRejectedException("Unknown.");

    public string[] Answer(Everybody query) => [.. _names];

    public List<string> Save() => _names;

    public void Load(List<string> state) => _names = state;
}

public sealed class PeopleOnDisk
    : SqliteStateMachine, IStateMachine<IPersonCommand>, ITimedApply<Enrol, string>, IApply<Forget, int>, IAnswer<Everybody, string[]>
{
    public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE people (name TEXT UNIQUE)");

    public string Apply(Enrol command, IApplyContext context)
    {
        Connection.Execute("INSERT INTO people VALUES (@Name)", command);
        context.Emit(new Enrolled(command.Name));
        return command.Name;
    }

    public int Apply(Forget command) => Connection.Execute("DELETE FROM people WHERE name = @Name", command);

    public string[] Answer(Everybody query) => [.. Connection.Query<string>("SELECT name FROM people ORDER BY rowid")];
}
