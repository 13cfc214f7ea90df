using Dapper;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>ANALYZE. Whatever a connection has been through, it plans like one that has just opened the file.</summary>
[Trait("Tier", "Quick")]
public sealed class StatisticsSpec : IDisposable
{
    private const string Endless = "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n) INSERT INTO few SELECT x FROM n";
    private const string Statistics = "SELECT tbl || ' ' || coalesce(idx, '') || ' ' || stat FROM sqlite_stat1 ORDER BY 1";

    // Without statistics, the planner prefers the index with the narrower column.
    private const string Schema = """
        CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT, status INTEGER);
        CREATE INDEX by_customer ON orders (customer);
        CREATE INDEX by_status ON orders (status);
        CREATE TABLE few (customer INTEGER);
        CREATE VIRTUAL TABLE notes USING fts5 (text);
        WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 2000) INSERT INTO orders SELECT x, x / 5, 0 FROM n;
        INSERT INTO few VALUES (1), (2);
        """;

    private readonly TestStore _store = new(Schema, TestStore.Options with { MaxCommandSteps = 200_000 });

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Planner_must_choose_the_selective_index_also_after_a_restart_and_in_a_copy()
    {
        Assert.Contains("by_status", Plan(_store));

        Assert.Null(_store.Apply("ANALYZE"));

        Assert.Contains("by_customer", AssertPlansAsAfterRestart());
        using TestStore copy = new();
        await copy.ImportAsync(await _store.ExportAsync());
        Assert.Equal((Plan(_store), _store.Engine.Digest), (Plan(copy), copy.Engine.Digest));
    }

    [Fact]
    public void Statement_that_was_prepared_earlier_must_use_the_new_plan()
    {
        const string First = "SELECT count(*) FROM orders WHERE customer = 7 AND status = 0";
        Assert.Throws<CommandAbortedException>(() => _store.Batch(() => _store.Command(Repeat)));
        _store.Engine.CommitBatch();

        _store.Apply("ANALYZE");

        _store.Batch(() => Assert.Null(_store.Command(Repeat)));

        // It stays within the limit of steps only with the selective index.
        void Repeat() => Assert.Equal(500, Enumerable.Range(0, 100).Sum(_ => _store.Sql.ExecuteScalar<int>(First)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Statistics_that_are_undone_must_be_forgotten(bool hasEarlier)
    {
        _store.Apply(hasEarlier ? "ANALYZE few" : "SELECT 1");
        (string plan, ulong digest) = (Plan(_store), _store.Engine.Digest);

        _store.Batch(() => _store.Command(() => _store.Sql.Execute("ANALYZE"), keep: false));
        Assert.Equal((plan, digest), (Plan(_store), _store.Engine.Digest));

        _store.Batch(() => Assert.Throws<CommandAbortedException>(() => _store.Command(() => _store.Sql.Execute($"ANALYZE; {Endless}"))));
        Assert.Equal((plan, digest), (Plan(_store), _store.Engine.Digest));

        _store.Engine.BeginBatch();
        _store.Raise(() => _store.Sql.Execute("CREATE TABLE more (a); ANALYZE"));
        _store.Engine.RollBackBatch();
        Assert.Equal((plan, digest), (AssertPlansAsAfterRestart(), _store.Engine.Digest));
    }

    [Fact]
    public void Emptied_table_and_dropped_index_must_leave_nothing_in_the_connection()
    {
        _store.Apply("ANALYZE");
        string small = Plan(_store);

        _store.Apply("DELETE FROM few; ANALYZE");
        Assert.NotEqual(small, AssertPlansAsAfterRestart());

        _store.Batch(() => Assert.Null(_store.Raise(() => _store.Sql.Execute("DROP INDEX by_customer; DROP INDEX by_status"))));
        AssertPlansAsAfterRestart();
    }

    [Fact]
    public async Task Members_with_other_batches_must_get_the_same_statistics()
    {
        string[] commands = ["INSERT INTO notes VALUES ('one')", "ANALYZE", "INSERT INTO notes VALUES ('one two')", "ANALYZE main"];
        using TestStore other = new(Schema);
        Array.ForEach(commands, sql => Assert.Null(other.Apply(sql)));

        _store.Batch(() =>
        {
            _store.Engine.Put([1], [2]);
            Array.ForEach(commands, sql => Assert.Null(_store.Command(() => _store.Sql.Execute(sql))));
            Assert.Throws<CommandAbortedException>(() => _store.Command(() => _store.Sql.Execute(Endless)));
        });

        Assert.Equal((other.Text(Statistics), other.Engine.Digest), (_store.Text(Statistics), _store.Engine.Digest));
        Assert.DoesNotContain("_raft", _store.Text(Statistics));
        Assert.Equal("2", _store.Text("SELECT '' || count(*) FROM notes WHERE notes MATCH 'one'"));
        Assert.Null(_store.Apply("INSERT INTO notes (notes) VALUES ('integrity-check')"));
        Assert.Equal(Plan(other), AssertPlansAsAfterRestart());
        Assert.NotEmpty(await _store.ExportAsync());
    }

    [Fact]
    public async Task Statistics_must_be_part_of_the_content_and_only_change_by_analyze()
    {
        _store.Apply("ANALYZE few");
        ulong digest = _store.Engine.Digest;
        _store.Apply("ANALYZE");
        Assert.NotEqual(digest, _store.Engine.Digest);
        Assert.Contains("Only ANALYZE", _store.Apply("DELETE FROM sqlite_stat1"));
        Assert.Contains("belongs to RaftActors", _store.Apply("ANALYZE _raft"));
        Assert.Contains("Temporary", _store.Apply("ANALYZE temp"));

        _store.Tamper("UPDATE sqlite_stat1 SET stat = '1 1'");

        Assert.Contains("sqlite_stat1", (await Assert.ThrowsAsync<IOException>(_store.ExportAsync)).Message);
    }

    [Fact]
    public void Command_must_not_analyze_while_the_earlier_release_may_apply_it()
    {
        _store.Engine.UseFormat(1);

        Assert.Contains("before the upgrade of RaftActors is finalized", _store.Apply("ANALYZE"));
        Assert.Contains("by_status", Plan(_store));
    }

    private static string Plan(TestStore store) => string.Join('\n', store.Sql.Query("""
        EXPLAIN QUERY PLAN SELECT * FROM orders WHERE customer = 7 AND status = 0
        """).Concat(store.Sql.Query("""
        EXPLAIN QUERY PLAN SELECT * FROM orders o JOIN few f ON f.customer + 0 = o.id + 0
        """)).Select(row => (string)row.detail));

    private string AssertPlansAsAfterRestart()
    {
        (string plan, ulong digest) = (Plan(_store), _store.Engine.Digest);
        _store.Reopen();
        Assert.Equal((plan, digest), (Plan(_store), _store.Engine.Digest));
        return plan;
    }
}
