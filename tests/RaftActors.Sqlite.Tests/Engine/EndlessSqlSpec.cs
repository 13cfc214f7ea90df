using Dapper;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Files;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A command that never ends, or throws, leaves the batch exactly as it was before.</summary>
public sealed class EndlessSqlSpec
{
    private const string Numbers = "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)";
    private const string Insert = $"{Numbers} INSERT INTO t (v) SELECT x FROM n";
    private const string Schema = """
        CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v);
        CREATE TABLE child (parent REFERENCES t ON DELETE CASCADE);
        CREATE VIRTUAL TABLE f USING fts5 (v);
        """;

    private static readonly StoreOptions Limited = TestStore.Options with { MaxCommandSteps = 100_000 };

    public static TheoryData<string> Endless =>
    [
        $"{Numbers} SELECT count(*) FROM n",
        $"{Numbers} SELECT x FROM n",
        Insert,
        $"{Insert} RETURNING id",
        $"{Numbers} INSERT INTO t (v) SELECT zeroblob(10000) FROM n",
        $"{Numbers} INSERT INTO f SELECT 'word' FROM n",
        $"{Numbers} UPDATE t SET v = (SELECT count(*) FROM n)",
        "INSERT INTO t (v) VALUES (1)",
        "SELECT 1",
    ];

    [Theory]
    [MemberData(nameof(Endless))]
    public void Endless_sql_must_fail_alone(string sql) => AssertFailsAlone<CommandAbortedException>(Limited, store => Repeat(store, sql));

    [Theory]
    [Trait("Tier", "Extended")]
    [MemberData(nameof(Endless))]
    public void Default_limit_must_end_it(string sql) =>
        AssertFailsAlone<CommandAbortedException>(TestStore.Options, store => Repeat(store, sql));

    [Fact]
    public void Batch_must_be_restored_from_a_file_if_it_is_large() =>
        AssertFailsAlone<CommandAbortedException>(Limited with { RedoBufferBytes = 300 }, store => store.Sql.Execute(Insert));

    [Fact]
    public void Handler_that_catches_the_interruption_must_fail_all_the_same() => AssertFailsAlone<CommandAbortedException>(
        Limited,
        store =>
        {
            Assert.Throws<CommandAbortedException>(() => store.Sql.Execute(Insert));
            _ = Record.Exception(() => store.Sql.Execute("INSERT INTO t (v) VALUES ('outside of the batch')"));
        });

    [Fact]
    public void Endless_regular_expression_must_fail_alone_and_be_no_rejection() => AssertFailsAlone<CommandAbortedException>(
        Limited,
        store =>
        {
            ((StateConnection)store.Sql).Session!.Database.Regexp.Timeout = TimeSpan.FromMilliseconds(50);
            _ = Record.Exception(() => store.Sql.Execute($"INSERT INTO t (v) VALUES ('{new string('a', 99)}!' REGEXP '^(?!b)(a+ ?)*$')"));
        });

    [Fact]
    public void Any_exception_must_be_undone_in_spite_of_open_readers() => AssertFailsAlone<FormatException>(
        Limited,
        store =>
        {
            Assert.True(store.Sql.ExecuteReader("SELECT * FROM t; DELETE FROM child").Read());
            Assert.True(store.Sql.ExecuteReader("DELETE FROM t RETURNING id").Read());
            throw new FormatException();
        });

    [Fact]
    public void Limit_must_not_depend_on_what_the_member_ran_before()
    {
        using TestStore store = new(Schema, Limited);
        store.Engine.BeginBatch();
        int[] statements = new int[5];
        for (int i = 0; i < statements.Length; i++)
        {
            Assert.Throws<CommandAbortedException>(() => store.Command(() =>
            {
                for (; ; statements[i]++)
                {
                    store.Text($"{Numbers} SELECT count(*) FROM (SELECT x FROM n LIMIT 77)");
                }
            }));
        }

        Assert.Single(statements.Distinct());
    }

    [Fact]
    public async Task Migration_must_have_no_limit_but_end_when_the_store_closes()
    {
        using TestStore store = new(Schema, Limited);
        TaskCompletionSource isBeyondLimit = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task migration = Task.Run(() => store.Batch(() => store.Raise(() =>
        {
            store.Sql.Execute($"{Insert} LIMIT 10000");
            isBeyondLimit.SetResult();
            store.Sql.Execute($"{Numbers} UPDATE t SET v = (SELECT count(*) FROM n)");
        })));
        Assert.Same(isBeyondLimit.Task, await Task.WhenAny(isBeyondLimit.Task, migration));
        store.Engine.Dispose();
        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => migration);
    }

    private static void Repeat(TestStore store, string sql)
    {
        while (true)
        {
            _ = store.Sql.Query<long>(sql);
        }
    }

    private static void AssertFailsAlone<TException>(StoreOptions options, Action<TestStore> handler)
        where TException : Exception
    {
        using TestStore store = new(Schema, options);
        store.Engine.BeginBatch();
        FillBatch(store);
        string before = Content(store);
        Assert.Throws<TException>(() => store.Command(() =>
        {
            store.Sql.Execute("INSERT INTO t (v) VALUES ('undone'); INSERT INTO f VALUES ('word undone')");
            handler(store);
        }));

        Assert.Null(store.Engine.Failure);
        Assert.Equal(before, Content(store));
        Assert.NotNull(store.Command(() => store.Sql.Execute("INSERT INTO child VALUES (-1)")));
        store.Engine.CommitBatch();

        // Opening compares the digest with the rows.
        store.Reopen();
        Assert.Equal(before, Content(store));
        Assert.Null(store.Apply("INSERT INTO f (f) VALUES ('integrity-check')"));
    }

    private static void FillBatch(TestStore store)
    {
        store.Engine.Put([1], [2]);
        store.Engine.Put([2], []);
        store.Engine.Delete([1]);
        Assert.Null(store.Command(() =>
        {
            store.Sql.Execute(
                "INSERT INTO t (v) VALUES (@a), (@b), (@c), (@d), (@e); SELECT random()",
                new { a = "é", b = 0.1, c = long.MinValue, d = new byte[] { 7 }, e = (string?)null });
            _ = Record.Exception(() => store.Sql.Execute("INSERT OR FAIL INTO t VALUES (99, random()), (1, 'duplicate')"));
            store.Sql.Execute("INSERT INTO t (v) VALUES (last_insert_rowid()), (random()), (CURRENT_TIMESTAMP), (total_changes())");
            store.Sql.Execute("INSERT INTO child VALUES (1), (6); INSERT INTO f VALUES ('word kept')");
        }));
        store.Command(() => store.Sql.Execute("DELETE FROM t"), keep: false);
        Assert.Throws<FormatException>(() => store.Raise(() =>
        {
            store.Sql.Execute("PRAGMA foreign_keys = OFF; DROP TABLE child");
            throw new FormatException();
        }));
        Assert.Null(store.Raise(() => store.Sql.Execute("""
            PRAGMA foreign_keys = OFF;
            PRAGMA legacy_alter_table = ON;
            ALTER TABLE t RENAME TO old;
            CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v, added);
            INSERT INTO t SELECT id, v, 1 FROM old;
            DROP TABLE old;
            """)));
    }

    private static string Content(TestStore store) => string.Join(
        '|',
        store.Engine.Digest,
        store.Text("SELECT id || quote(v) FROM t UNION ALL SELECT quote(parent) FROM child UNION ALL SELECT v FROM f ('word')"),
        store.Text("SELECT sql FROM sqlite_schema UNION ALL SELECT name || seq FROM sqlite_sequence"),
        Assert.Single(store.Engine.Scan([0], [9], 9)).Key[0]);
}
