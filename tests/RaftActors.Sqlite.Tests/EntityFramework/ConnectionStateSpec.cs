using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>A commit carries what its connection has set. Nothing of that stays on a member, or reaches one of release 0.6.0.</summary>
[Trait("Tier", "Quick")]
public sealed class ConnectionStateSpec : IDisposable
{
    private const string Schema = """
        CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (p REFERENCES p);
        CREATE TRIGGER grows AFTER INSERT ON p WHEN new.id < 3 BEGIN INSERT INTO p VALUES (new.id + 1); END
        """;

    private const string Script = """
        CREATE TEMP TABLE wanted AS SELECT 3 AS id; INSERT INTO c SELECT id FROM wanted; INSERT INTO p VALUES (1); PRAGMA user_version = 5
        """;

    private readonly TestStore _store = new(Schema, TestStore.Options with { MaxCommandSteps = 100_000 });

    [Fact]
    public void A_batch_that_is_redone_must_repeat_it_and_leave_nothing_to_later_commands()
    {
        WriteRequest commit = CommitOf(Script, SqlOptions.DefersForeignKeys | SqlOptions.RecursiveTriggers, followsSqlite: true);

        _store.Batch(() =>
        {
            Assert.Null(_store.Command(() => commit.RunOn((WriteSession)((StateConnection)_store.Sql).Session!)));
            const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) INSERT INTO c SELECT NULL FROM n";
            Assert.Contains("interrupted", Assert.ThrowsAny<Exception>(() => _store.Command(() => _store.Sql.Execute(Endless))).Message);
            Assert.Contains("FOREIGN KEY", _store.Command(() => _store.Sql.Execute("INSERT INTO c VALUES (9)")));
            Assert.Null(_store.Command(() => _store.Sql.Execute("INSERT INTO p VALUES (-5)")));
        });

        Assert.Empty(_store.Text("SELECT name FROM sqlite_temp_master"));
        _store.Reopen();
        Assert.Equal(("-5,-4,1,2,3", "3"), (_store.Text("SELECT id FROM p"), _store.Text("SELECT p FROM c")));
        ClientView view = _store.Engine.Views!.TryRent()!;
        Assert.Equal(5, new StateConnection { Session = view.Session }.ExecuteScalar<int>("PRAGMA user_version"));
    }

    [Theory]
    [InlineData("CREATE TEMP TABLE u (a)", 0)]
    [InlineData("CREATE TABLE temp.u (a)", 0)]
    [InlineData("CREATE TABLE u (p REFERENCES p DEFERRABLE INITIALLY DEFERRED)", 0)]
    [InlineData("PRAGMA user_version = 1", 0)]
    [InlineData("INSERT INTO p VALUES (1)", (int)SqlOptions.RecursiveTriggers)]
    [InlineData("INSERT INTO p VALUES (1)", (int)SqlOptions.DefersForeignKeys)]
    public void What_release_0_6_0_cannot_apply_must_wait_for_the_upgrade(string sql, int options)
    {
        SqliteException refusal = Assert.Throws<SqliteException>(() => CommitOf(sql, (SqlOptions)options, followsSqlite: false));

        Assert.Contains("is finalized. Run 'raftactors finalize'", refusal.Message);
    }

    [Fact]
    public void Orphans_must_wait_for_the_upgrade_too()
    {
        const string Orphan = "INSERT INTO c VALUES (9)";

        Assert.Single(CommitOf(Orphan, SqlOptions.IgnoresForeignKeys, followsSqlite: true).Steps);
        Assert.Throws<SqliteException>(() => CommitOf(Orphan, SqlOptions.IgnoresForeignKeys, followsSqlite: false));
    }

    public void Dispose() => _store.Dispose();

    private WriteRequest CommitOf(string sql, SqlOptions options, bool followsSqlite)
    {
        ClientView view = _store.Engine.Views!.TryRent()!;
        try
        {
            Draft draft = view.TryBeginDraft()!;
            draft.FollowsSqlite = followsSqlite;
            draft.Adopt(new ClientState { Options = options }, sql);
            new StateConnection { Session = draft }.Execute(sql);
            draft.Finish();
            return (WriteRequest)Request.Decode(WriteRequest.CommitOf(draft, 4 << 20).Encode());
        }
        finally
        {
            view.Return();
        }
    }
}
