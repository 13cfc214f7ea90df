using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>
/// A member reaches the result of a commit's draft, or does not apply it. Here an edit of the commit's SQL stands for a library that gives
/// it another meaning.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class DraftResultSpec
{
    private const int OtherLibrary = 3_001_002;
    private const string Small = "CREATE TABLE t (id INTEGER PRIMARY KEY, a, b); INSERT INTO t VALUES (1, 'old', 'b');";

    private const string Varied = """
        CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, v AS (u * 2), u INTEGER UNIQUE, x REAL, s AS (u + 1) STORED);
        CREATE TABLE b (id TEXT COLLATE NOCASE PRIMARY KEY ON CONFLICT IGNORE, u REFERENCES a ON DELETE CASCADE ON UPDATE CASCADE, x);
        CREATE TABLE c (x, u, id REAL, PRIMARY KEY (id, u)) WITHOUT ROWID;
        CREATE TABLE "d ""d" (id, u, x TEXT);
        INSERT INTO "d ""d" VALUES (1, 1, 1), (1, 1, 1);
        ALTER TABLE "d ""d" ADD later DEFAULT 5;
        CREATE TRIGGER audit AFTER UPDATE ON a BEGIN INSERT INTO "d ""d" (id, u, x) VALUES (old.id, changes(), random()); END;
        """;

    private static readonly string[] Tables = ["a", "b", "c", "\"d \"\"d\""];
    private static readonly string[] Values =
        ["NULL", "1", "2", "3", "2.0", "1.0 / 3", "'a'", "'A'", "''", "x''", "x'00ff'", "char(0, 955)"];

    [Fact]
    public void The_rows_of_a_commit_must_have_exactly_the_effect_of_its_SQL()
    {
        Random random = new(TestSeed.Fresh());
        using TestStore bySql = new(Varied), byRows = new(Varied);
        int rows = 0;
        for (int i = 0; i < 300; i++)
        {
            WriteRequest commit = CommitOf(bySql, draft => WriteAtRandom(draft, random));
            if (commit.Draft is { } result)
            {
                rows += result.Rows!.Length;
                Apply(bySql, commit with { Draft = result with { Rows = null } });
                Apply(byRows, commit with { Steps = [], Draft = result with { Library = OtherLibrary } });
                Assert.Equal(ContentOf(bySql), ContentOf(byRows));
            }
        }

        Assert.InRange(rows, 100, int.MaxValue);
    }

    [Theory]
    [InlineData("UPDATE u SET b = 10 WHERE b = 1", "A2,a10")]
    [InlineData("DELETE FROM u WHERE b = 1", "A2")]
    public void A_row_must_be_found_with_the_collation_of_its_key(string sql, string expected)
    {
        using TestStore store = new("""
            CREATE TABLE u (a TEXT COLLATE NOCASE, b, PRIMARY KEY (a COLLATE BINARY)) WITHOUT ROWID;
            INSERT INTO u VALUES ('a', 1), ('A', 2)
            """);
        WriteRequest commit = CommitOf(store, sql);

        Apply(store, commit with { Steps = [], Draft = commit.Draft! with { Library = OtherLibrary } });

        Assert.Equal(expected, store.Text("SELECT a || b FROM u ORDER BY b"));
    }

    [Theory]
    [InlineData("UPDATE t SET a = 'other', b = 'other'", true)]
    [InlineData("UPDATE t SET a = 'other', b = 'other'", false)]
    [InlineData("UPDATE t SET a = function_of_next_year()", true)]
    [InlineData("UPDATE t SET a = function_of_next_year()", false)]
    public void A_member_to_which_the_SQL_means_something_else_must_take_the_rows(string meaning, bool hasSameLibrary)
    {
        using TestStore store = new(Small);
        WriteRequest commit = WithMeaning(CommitOf(store, "UPDATE t SET a = 'new'"), meaning);

        Apply(store, hasSameLibrary ? commit : commit with { Draft = commit.Draft! with { Library = OtherLibrary } });

        Assert.Equal("new b", store.Text("SELECT a || ' ' || b FROM t"));
    }

    [Theory]
    [InlineData("ALTER TABLE t ADD c DEFAULT 1", "ALTER TABLE t DO SOMETHING NEW", "syntax error")]
    [InlineData("CREATE TABLE u AS SELECT 1 AS n", "CREATE TABLE u AS SELECT 2 AS n", "other data")]
    [InlineData("UPDATE t SET a = zeroblob(2000000)", "UPDATE t SET a = 'other'", "other data")]
    [InlineData("UPDATE t SET a = CAST(x'ff' AS TEXT)", "UPDATE t SET a = 'other'", "other data")]
    [InlineData("INSERT INTO search (rowid, text) VALUES (1, 'word')", "UPDATE t SET a = 'other'", "other data")]
    public void Without_rows_another_result_must_fail_the_command_and_not_reject_it(string sql, string meaning, string why)
    {
        using TestStore store = new(Small + "CREATE VIRTUAL TABLE search USING fts5(text, content = '', columnsize = 0)");
        WriteRequest commit = CommitOf(store, sql);
        commit = commit with { Draft = commit.Draft! with { Library = OtherLibrary } };
        ulong before = store.Engine.Digest;

        Assert.Matches($"with SQLite 3.1.2 on its own node, but not with 3.*{why}", FailureOf(store, WithMeaning(commit, meaning)));

        Assert.Equal(before, store.Engine.Digest);
        Apply(store, commit);
        Assert.Equal(before + commit.Draft.DigestChange, store.Engine.Digest);
    }

    [Fact]
    public void A_write_by_key_that_only_this_member_cannot_prepare_must_fail_the_command_and_not_reject_it()
    {
        using TestStore store = new(Small);

        Assert.Matches("valid on its own node.*syntax error", FailureOf(store, new([new("UPSERT t", [], [])]) { Schema = 1 }));
    }

    [Fact]
    public void A_damaged_row_on_the_node_of_the_draft_must_neither_stop_nor_damage_the_others()
    {
        using TestStore damaged = new(Small + "UPDATE t SET b = 'damaged'"), healthy = new(Small);

        Apply(healthy, CommitOf(damaged, "UPDATE t SET a = 'new'"));

        Assert.Equal("new b", healthy.Text("SELECT a || ' ' || b FROM t"));
    }

    [Fact]
    public void A_slow_search_must_not_be_repeated_and_its_rows_must_survive_an_interruption_of_their_batch()
    {
        const string Schema = Small + "CREATE TRIGGER once AFTER UPDATE ON t BEGIN INSERT INTO t (a) VALUES ('fired'); END";
        const string Slow = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500000) UPDATE t SET a = (SELECT max(i) FROM n)";
        using TestStore own = new(Schema), other = new(Schema, TestStore.Options with { MaxCommandSteps = 100_000 });
        WriteRequest commit = CommitOf(own, Slow);

        other.Batch(() =>
        {
            Run(other, commit);
            Assert.Matches("interrupted", Assert.ThrowsAny<Exception>(() => other.Command(() => other.Sql.Execute(Slow))).Message);
        });

        Assert.Equal("500000,fired", other.Text("SELECT a || '' FROM t"));
    }

    [Fact]
    public void Slow_backtracking_that_all_members_would_have_to_repeat_must_be_refused()
    {
        using TestStore store = new("CREATE VIRTUAL TABLE search USING fts5(text)");

        SqliteException refusal = Assert.Throws<SqliteException>(() => CommitOf(store, draft =>
        {
            for (string text = "a!"; ((Draft)draft.Session!).Cost.TimeOfSlowMatches.TotalSeconds <= 1; text = "a" + text)
            {
                draft.Execute("INSERT INTO search SELECT @text REGEXP '^(?!b)(a+ ?)*$'", new { text });
            }
        }));

        Assert.Contains("every node would have to repeat a regular expression", refusal.Message);
    }

    [Fact]
    public void Rows_must_not_make_a_commit_too_large()
    {
        using TestStore store = new(Small);

        WriteRequest commit = CommitOf(store, draft => draft.Execute("UPDATE t SET a = @a", new { a = new byte[3000] }), maxBytes: 4000);

        Assert.InRange(commit.Encode().Length, 3000, 4000);
    }

    private static void WriteAtRandom(StateConnection draft, Random random)
    {
        for (int i = 0; i < 5; i++)
        {
            string table = OneOf(Tables), conflict = OneOf("", "OR IGNORE", "OR REPLACE"), column = OneOf("id", "u", "x");
            string insert = $"INSERT {conflict} INTO {table} (id, u, x) VALUES ({OneOf(Values)}, {OneOf(Values)}, {OneOf(Values)})";
            using NestedTransaction savepoint = new(draft);
            Exception? error = Record.Exception(() => draft.Execute(OneOf(
                insert,
                $"{insert} ON CONFLICT DO UPDATE SET x = {OneOf(Values)}",
                $"UPDATE {conflict} {table} SET {column} = {OneOf(Values)} WHERE u IS {OneOf(Values)}",
                $"UPDATE {conflict} {table} SET {column} = {column} + 1",
                $"DELETE FROM {table} WHERE {column} {OneOf("IS", "IS", "IS NOT")} {OneOf(Values)}")));
            Assert.True(error is null or SqliteException { SqliteErrorCode: 19 or 20 }, error?.ToString());
            if (random.Next(5) > 0)
            {
                savepoint.Commit();
            }
        }

        string OneOf(params string[] choices) => choices[random.Next(choices.Length)];
    }

    private static string ContentOf(TestStore store) => store.Text("SELECT name || seq FROM sqlite_sequence") + string.Concat(Tables.Select(
        table => store.Text(
            $"SELECT concat_ws(' ', {(table == "c" ? "0" : "rowid")}, quote(id), quote(u), typeof(x), hex(x)) FROM {table}")));

    private static WriteRequest WithMeaning(WriteRequest commit, string sql) =>
        commit with { Steps = [commit.Steps[0] with { Sql = sql }] };

    private static WriteRequest CommitOf(TestStore store, string sql) => CommitOf(store, draft => draft.Execute(sql));

    private static WriteRequest CommitOf(TestStore store, Action<StateConnection> write, int maxBytes = 4 << 20)
    {
        ClientView view = store.Engine.Views!.TryRent()!;
        Draft draft = view.TryBeginDraft()!;
        draft.FollowsSqlite = true;
        write(new StateConnection { Session = draft });
        WriteRequest commit = WriteRequest.CommitOf(draft, maxBytes);
        view.Return();
        return (WriteRequest)Request.Decode(commit.Encode());
    }

    private static void Run(TestStore store, WriteRequest write) => Assert.Null(store.Command(
        () => Assert.Equal(Verdict.Done, write.RunOn((WriteSession)((StateConnection)store.Sql).Session!).Verdict)));

    private static void Apply(TestStore store, WriteRequest write) => store.Batch(() => Run(store, write));

    private static string FailureOf(TestStore store, WriteRequest write)
    {
        string message = "";
        store.Batch(() => message = Assert.ThrowsAny<Exception>(() => Run(store, write)).Message);
        return message;
    }
}
