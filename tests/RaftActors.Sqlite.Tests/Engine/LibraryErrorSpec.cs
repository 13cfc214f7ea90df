using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Errors of SQL that a library wraps in its own exception, or that end a command within a nested transaction.</summary>
[Trait("Tier", "Quick")]
public sealed class LibraryErrorSpec : IDisposable
{
    private readonly TestStore _store = new("CREATE TABLE authors (name UNIQUE)", TestStore.Options with { MaxCommandSteps = 100_000 });

    [Fact]
    public void Wrapped_violation_must_reject_the_command()
    {
        string? reason = null;

        _store.Batch(() => reason = _store.Command(() => Save("INSERT INTO authors VALUES ('a'), ('a')")));

        Assert.Contains("UNIQUE constraint failed", reason);
    }

    [Fact]
    public void Wrapped_full_disk_must_stop_the_member()
    {
        _store.Engine.BeginBatch();
        _store.Disk.Before = static step => step.Call == DiskCall.Write ? ResultCodes.Full : 0;
        _store.Engine.BeginVersionRaise(new(new Term(1), new LogIndex(2)), default);

        Exception wrapped = Assert.Throws<InvalidOperationException>(() => Save("INSERT INTO authors VALUES (zeroblob(40000000))"));

        Assert.Null(_store.Engine.RejectionFor(wrapped));
        Assert.NotNull(_store.Engine.Failure);
    }

    [Fact]
    public void Interrupted_command_must_keep_only_what_earlier_ones_have_committed()
    {
        const string Endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) UPDATE authors SET name = (SELECT max(i) FROM n)";
        _store.Engine.BeginBatch();
        _store.Command(() =>
        {
            RunAndRollBack("INSERT INTO authors VALUES ('undone')");
            _store.Sql.Execute("INSERT INTO authors VALUES ('kept')");
        });
        ulong digest = _store.Engine.Digest;

        Assert.Throws<CommandAbortedException>(() => _store.Command(() => RunAndRollBack(Endless)));
        _store.Engine.CommitBatch();

        Assert.Equal(("kept", digest), (_store.Text("SELECT name FROM authors"), _store.Engine.Digest));
    }

    public void Dispose() => _store.Dispose();

    private void RunAndRollBack(string sql)
    {
        using NestedTransaction transaction = new((StateConnection)_store.Sql);
        _store.Sql.Execute(sql);
    }

    private void Save(string sql)
    {
        try
        {
            _store.Sql.Execute(sql);
        }
        catch (SqliteException e)
        {
            throw new InvalidOperationException("The changes could not be saved.", e);
        }
    }
}
