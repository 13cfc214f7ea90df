using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>
/// FTS5 keeps its settings in the connection, and a rollback does not reset all of them. A member that kept one would rank rows differently
/// from a member that has restarted since.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class FullTextSettingSpec : IDisposable
{
    private const string PreferBodies = "INSERT INTO f (f, rank) VALUES ('rank', 'bm25(0.1, 100.0)')";
    private const string Ranking = "SELECT rowid FROM f ('raft') ORDER BY rank";
    private const string TitleFirst = "1,2";
    private const string BodyFirst = "2,1";

    private readonly TestStore _store = new("""
        CREATE VIRTUAL TABLE f USING fts5 (title, body);
        INSERT INTO f (rowid, title, body) VALUES (1, 'raft raft', 'other'), (2, 'other other', 'raft');
        """);

    [Fact]
    public void Setting_of_an_applied_command_must_stay()
    {
        Assert.Equal(TitleFirst, _store.Text(Ranking));
        Assert.Null(_store.Apply(PreferBodies));

        AssertRankingAlsoAfterRestart(BodyFirst);
    }

    [Fact]
    public void Setting_of_a_rejected_command_must_be_forgotten()
    {
        _store.Batch(() => Assert.Null(_store.Command(() => _store.Sql.Execute(PreferBodies), keep: false)));

        AssertRankingAlsoAfterRestart(TitleFirst);
    }

    [Fact]
    public void Setting_of_a_transaction_that_is_rolled_back_must_be_forgotten()
    {
        _store.Batch(() => Assert.Null(_store.Command(() =>
        {
            using NestedTransaction transaction = new((StateConnection)_store.Sql);
            _store.Sql.Execute(PreferBodies);
            Assert.Equal(BodyFirst, _store.Text(Ranking));
            transaction.Rollback();
        })));

        AssertRankingAlsoAfterRestart(TitleFirst);
    }

    [Fact]
    public void Setting_of_a_statement_that_fails_must_be_forgotten()
    {
        const string FailsInSecondRow = $"{PreferBodies}, ('unknown', 1)";
        _store.Batch(() => _store.Command(() => Assert.Throws<SqliteException>(() => _store.Sql.Execute(FailsInSecondRow))));

        AssertRankingAlsoAfterRestart(TitleFirst);
    }

    [Fact]
    public void Forgetting_a_setting_must_keep_the_other_writes_of_its_batch()
    {
        _store.Batch(() =>
        {
            _store.Command(() => _store.Sql.Execute("INSERT INTO f (rowid, title) VALUES (3, 'paxos')"));
            _store.Command(() => _store.Sql.Execute($"INSERT INTO f (rowid, title) VALUES (4, 'paxos'); {PreferBodies}"), keep: false);
            _store.Command(() => _store.Sql.Execute("INSERT INTO f (rowid, title) VALUES (5, 'paxos')"));
        });

        AssertRankingAlsoAfterRestart(TitleFirst);
        Assert.Equal("3,5", _store.Text("SELECT rowid FROM f ('paxos') ORDER BY rowid"));
        Assert.Null(_store.Apply("INSERT INTO f (f) VALUES ('integrity-check')"));
    }

    public void Dispose() => _store.Dispose();

    private void AssertRankingAlsoAfterRestart(string expected)
    {
        Assert.Equal(expected, _store.Text(Ranking));
        _store.Reopen();
        Assert.Equal(expected, _store.Text(Ranking));
    }
}
