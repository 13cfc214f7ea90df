using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>The digest follows the content, whoever changes it.</summary>
[Trait("Tier", "Quick")]
public sealed class DigestSpec
{
    private const string Simple = "CREATE TABLE a (k PRIMARY KEY, v); CREATE TABLE b (k PRIMARY KEY, v)";

    private const string Varied = """
        CREATE TABLE p (g AS (length(v)) VIRTUAL, n REAL, id INTEGER PRIMARY KEY, v TEXT UNIQUE, s AS (n + 1) STORED, m NUMERIC);
        CREATE TABLE c (p REFERENCES p ON DELETE CASCADE ON UPDATE SET NULL, v, n INTEGER);
        CREATE TABLE w (v, g AS (typeof(v)), n REAL, b TEXT COLLATE NOCASE, a INTEGER, PRIMARY KEY (a DESC, b)) WITHOUT ROWID;
        CREATE TABLE auto (id INTEGER PRIMARY KEY AUTOINCREMENT, v ANY, n REAL) STRICT;
        CREATE VIRTUAL TABLE f USING fts5 (v);
        CREATE VIRTUAL TABLE f4 USING fts4 (v);
        CREATE VIRTUAL TABLE r USING rtree (id, low, high);
        CREATE TRIGGER log AFTER UPDATE ON p
        BEGIN INSERT INTO auto (v, n) VALUES (new.v, 3); SELECT RAISE(FAIL, 'no') WHERE new.id = 3; END;
        """;

    private static readonly string[] Statements =
    [
        "INSERT INTO p (id, v, n, m) VALUES (@k, @v, @v, @v), (@k + 1, @k, @k, @k)",
        "REPLACE INTO p (id, v, n, m) VALUES (@k, @v, @k, '12.0')",
        "INSERT INTO p (id, n) VALUES (@k, @v) ON CONFLICT DO UPDATE SET m = @v, n = '7'",
        "UPDATE OR REPLACE p SET id = id + 1, n = @v WHERE id > @k",
        "UPDATE OR FAIL p SET v = @v",
        "DELETE FROM p WHERE id = @k",
        "INSERT INTO c (p, v, n) SELECT id, @v, @v FROM p",
        "INSERT INTO c (v) VALUES (zeroblob(@k * 1000))",
        "INSERT INTO c (v, n) SELECT v, n FROM c LIMIT 3",
        "UPDATE c SET n = @v WHERE rowid % 2",
        "DELETE FROM c",
        "REPLACE INTO w (a, b, v, n) VALUES (@k, 'a', @v, @k), (@k, 'A', @k, @v), (@k, 'b', NULL, 1e18)",
        "UPDATE OR IGNORE w SET a = @k, n = @v",
        "UPDATE w SET v = @v WHERE a < @k",
        "DELETE FROM w WHERE a = @k",
        "DELETE FROM w",
        "INSERT INTO auto (v, n) VALUES (@v, 1), (@k, @v)",
        "REPLACE INTO f (rowid, v) VALUES (@k, @v); INSERT INTO f4 VALUES (@v); REPLACE INTO r VALUES (@k, 1, 2)",
        "UPDATE f SET v = 'x y' WHERE rowid < @k; DELETE FROM f4 WHERE rowid % 3 = 0",
        "DELETE FROM f",
    ];

    private static readonly string[] Raises =
    [
        "ALTER TABLE {0} ADD COLUMN x{1}",
        "ALTER TABLE {0} ADD COLUMN x{1} REAL DEFAULT 4; UPDATE {0} SET n = 1 WHERE n > 2 AND '{0}' <> 'p'",
        "ALTER TABLE {0} ADD COLUMN x{1} TEXT DEFAULT 5",
        "ALTER TABLE {0} ADD COLUMN x{1} DEFAULT 'd'; ALTER TABLE {0} ADD COLUMN y{1} DEFAULT 2.5; ALTER TABLE {0} DROP COLUMN x{1}",
        "ALTER TABLE {0} RENAME TO aside; DELETE FROM aside WHERE n = 1; ALTER TABLE aside RENAME TO {0}",
        "DROP TABLE IF EXISTS copy; CREATE TABLE copy AS SELECT * FROM {0}; CREATE INDEX i{1} ON {0} (n)",
    ];

    private static readonly object?[] Values =
        [null, 1L, -5L, 2.0, 2.5, -0.0, 1e300, "", "3", "4.0", "text", new byte[] { 1 }, long.MaxValue];

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Digest_must_equal_that_of_the_rows_after_any_statements(int seed)
    {
        Random random = new(seed);
        using TestStore store = new(Varied);
        for (int batch = 0; batch < 40; batch++)
        {
            store.Batch(() =>
            {
                for (int command = 0; command < 8; command++)
                {
                    (ulong before, bool keep) = (store.Engine.Digest, random.Next(4) > 0);
                    int number = (batch * 8) + command;
                    Assert.Null(random.Next(16) > 0 ? store.Command(RunSome, keep) : store.Raise(() => Alter(number), keep));
                    Assert.True(keep || before == store.Engine.Digest, "A rejection has changed the digest.");
                }
            });

            // An export fails unless the rows add up to the sums.
            ulong digest = store.Engine.Digest;
            await store.ExportAsync();
            if (batch % 8 == 7)
            {
                store.Reopen();
                Assert.Equal(digest, store.Engine.Digest);
            }
        }

        void Alter(int number) => store.Sql.Execute(string.Format(null, Pick(Raises), Pick(["p", "c", "w"]), number));

        void RunSome()
        {
            for (int i = random.Next(4); i >= 0; i--)
            {
                DynamicParameters parameters = new(new { k = random.Next(6) });
                parameters.Add("v", Pick(Values));
                Exception? error = Record.Exception(() => store.Sql.Execute(Pick(Statements), parameters));
                Assert.True(error is null or SqliteException { SqliteErrorCode: 19 }, $"{error}");
            }
        }

        T Pick<T>(T[] items) => items[random.Next(items.Length)];
    }

    [Fact]
    public void Equal_contents_must_have_equal_digests_however_they_came_about()
    {
        using TestStore empty = new(), one = new(Simple);
        using TestStore other = new("create table B(k primary key,v);\r\n create table a(k primary key,v)");
        Assert.Equal(0UL, empty.Engine.Digest);
        one.Apply("INSERT INTO a VALUES (1, 'x'), (2, 'y')");
        other.Apply("INSERT INTO a VALUES (3, zeroblob(99999)), (2, 'z'), (1, 'x')");
        other.Apply("UPDATE a SET v = 'y' WHERE k = 2; DELETE FROM a WHERE k = 3");
        Assert.Equal(one.Engine.Digest, other.Engine.Digest);
    }

    [Fact]
    public void Different_contents_must_have_different_digests()
    {
        string[] changes =
        [
            "SELECT 1", "CREATE INDEX i ON a (v)", "INSERT INTO b VALUES (1, NULL)", "INSERT INTO a VALUES (1, NULL)",
            "INSERT INTO a VALUES (NULL, 1)", "INSERT INTO a VALUES (NULL, NULL)", "INSERT INTO a VALUES (NULL, NULL), (NULL, NULL)",
            "INSERT INTO a VALUES ('1', NULL)", "INSERT INTO a VALUES (x'31', NULL)", "INSERT INTO a VALUES (1.5, NULL)",
            "INSERT INTO a VALUES ('ab', 'c')", "INSERT INTO a VALUES ('a', 'bc')", "INSERT INTO a VALUES (1, 2), (3, 4)",
            "INSERT INTO a VALUES (1, 4), (3, 2)", "CREATE VIRTUAL TABLE f USING fts5 (v)",
            "CREATE VIRTUAL TABLE f USING fts5 (v); INSERT INTO f VALUES ('x')",
        ];
        Assert.Distinct(changes.Select(change =>
        {
            using TestStore store = new($"{Simple}; {change}");
            return store.Engine.Digest;
        }).ToList());
    }

    [Theory]
    [InlineData("UPDATE a SET v = 'y'", true)]
    [InlineData("UPDATE a SET v = 'y'", false)]
    [InlineData("DROP TABLE b", true)]
    [InlineData("CREATE TABLE c (v); INSERT INTO c VALUES (1)", false)]
    public void Change_by_another_program_must_show_in_the_digest_of_a_small_store_at_once(string change, bool isOnline)
    {
        const string Filled = $"{Simple}; INSERT INTO a VALUES (1, 'x')";
        using TestStore store = new(Filled), expected = new($"{Filled}; {change}");
        if (isOnline)
        {
            store.Tamper(change);
        }
        else
        {
            store.Engine.Dispose();
            store.Tamper(change);
            store.Reopen();
        }

        Assert.Equal(expected.Engine.Digest, store.Engine.Digest);
        Assert.All([store, expected], s => s.Apply("UPDATE a SET v = v || '!'"));
        Assert.Equal(expected.Engine.Digest, store.Engine.Digest);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Change_by_another_program_must_be_found_in_the_background_in_a_large_store(bool isOnline)
    {
        using TestStore expected = new($"{Simple}; INSERT INTO a VALUES (1, 'x')");
        using TestStore store = new(
            Simple, TestStore.Options with { SmallBytes = 0, ScrubInterval = isOnline ? TimeSpan.FromDays(1) : TimeSpan.Zero });
        if (!isOnline)
        {
            store.Engine.Dispose();
        }

        store.Tamper("INSERT INTO a VALUES (1, 'x')");
        if (!isOnline)
        {
            store.Reopen();
        }

        await Poll.UntilAsync(() => store.Engine.Digest == expected.Engine.Digest);
    }
}
