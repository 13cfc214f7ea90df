using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A full-text index that the application has not kept in step with its table reports corruption on every member.</summary>
[Trait("Tier", "Quick")]
public sealed class FullTextSpec : IDisposable
{
    private const string DeleteUnknown = "INSERT INTO f (f, rowid, v) VALUES ('delete', 7, 'never indexed at all')";

    private readonly TestStore _store = new("""
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        CREATE VIRTUAL TABLE f USING fts5 (v, content = t, content_rowid = id);
        INSERT INTO f (rowid, v) VALUES (1, 'orphan');
        """);

    [Fact]
    public void Query_must_fail_alone()
    {
        Assert.Throws<SqliteException>(() => _store.Text("SELECT v FROM f ('orphan')"));
        Assert.Null(_store.Engine.Failure);
    }

    [Fact]
    public void Command_must_fail_like_a_bug_so_that_its_entry_can_be_skipped()
    {
        _store.Engine.BeginBatch();
        _store.Engine.BeginCommand(default, TestStore.Now);
        Assert.Null(_store.Engine.RejectionFor(Assert.Throws<SqliteException>(() => _store.Sql.Execute(DeleteUnknown))));
        _store.Engine.EndCommand(keepChanges: false);

        Assert.Null(_store.Engine.Failure);
        Assert.Null(_store.Command(() => _store.Sql.Execute("INSERT INTO t VALUES (1, 'orphan')")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Command_that_catches_the_error_must_fail_all_the_same(bool keep)
    {
        _store.Engine.BeginBatch();
        Assert.Throws<CommandAbortedException>(() => _store.Command(() => Record.Exception(() => _store.Sql.Execute(DeleteUnknown)), keep));
        Assert.Null(_store.Engine.Failure);
    }

    public void Dispose() => _store.Dispose();
}
