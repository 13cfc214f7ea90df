using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Files;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A store that is called as the runtime calls it. Its disk is a <see cref="TestDisk"/>, unless the options name no VFS.</summary>
internal sealed class TestStore : IDisposable
{
    public static readonly DateTimeOffset Now = new(2031, 2, 3, 4, 5, 6, 789, TimeSpan.Zero);

    /// <summary>No routine check interferes with a test, however long the machine pauses.</summary>
    public static readonly StoreOptions Options = new() { Vfs = TestDisk.Vfs, ScrubInterval = TimeSpan.FromDays(1) };

    private readonly TemporaryFolder _own = new();
    private readonly StateConnection _connection = new();
    private readonly StoreOptions _options;
    private long _index;

    public TestStore(string? schema = null, StoreOptions? options = null, string? folder = null, bool isRecorded = false)
    {
        (_options, Folder) = (options ?? Options, folder ?? _own.Path);
        Disk = new TestDisk(Folder, isRecorded);
        try
        {
            Engine = new SqliteStore(Folder, _connection, _options);
            if (schema is not null)
            {
                Batch(() => Raise(() => Sql.Execute(schema)));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public SqliteStore Engine { get; private set; }

    public TestDisk Disk { get; }

    public DbConnection Sql => _connection;

    public string Folder { get; }

    public string File => Path.Combine(Folder, "state.db");

    public void Reopen()
    {
        Engine.Dispose();
        Engine = new SqliteStore(Folder, _connection, _options);
    }

    public void Batch(Action body)
    {
        Engine.BeginBatch();
        body();
        Engine.CommitBatch();
    }

    /// <summary>Returns the reason if it is rejected.</summary>
    public string? Command(Action apply, bool keep = true)
    {
        Engine.BeginCommand(NextId(), Now);
        return Finish(apply, keep);
    }

    public string? Raise(Action apply, bool keep = true)
    {
        Engine.BeginVersionRaise(NextId(), Now);
        return Finish(apply, keep);
    }

    /// <summary>A batch of one command. Returns the reason if it is rejected.</summary>
    public string? Apply(string sql, object? parameters = null)
    {
        string? reason = null;
        Batch(() => reason = Command(() => Sql.Execute(sql, parameters)));
        return reason;
    }

    public string Text(string sql) => string.Join(',', Sql.Query<string>(sql));

    /// <summary>Writes as an operator's shell does.</summary>
    public void Tamper(string sql)
    {
        using SqliteConnection shell = new($"Data Source={File};Pooling=false");
        shell.Execute(sql);
    }

    public async Task<byte[]> ExportAsync()
    {
        using MemoryStream copy = new();
        await Engine.ExportAsync(copy, CancellationToken.None);
        return copy.ToArray();
    }

    public Task ImportAsync(byte[] copy) => Engine.ImportAsync(new MemoryStream(copy), CancellationToken.None);

    public void Dispose()
    {
        Engine?.Dispose();
        Disk.Dispose();
        _own.Dispose();
    }

    private EntryId NextId() => new(new Term(1), new LogIndex(++_index));

    private string? Finish(Action apply, bool keep)
    {
        string? reason = null;
        try
        {
            apply();
        }
        catch (Exception e) when (Engine.RejectionFor(e) is { } why)
        {
            reason = why;
        }
        catch when (Engine.Failure is null)
        {
            Engine.EndCommand(keepChanges: false);
            throw;
        }

        Engine.EndCommand(keep && reason is null);
        return reason;
    }
}
