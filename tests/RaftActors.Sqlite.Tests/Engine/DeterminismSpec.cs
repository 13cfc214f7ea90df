using Dapper;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A command has the same effect on every member, whatever the batches and the history of the connection.</summary>
[Trait("Tier", "Quick")]
public sealed class DeterminismSpec
{
    [Fact]
    public void Members_with_other_batches_queries_and_restarts_must_get_the_same_results()
    {
        const string Schema = """
            CREATE TABLE t (id INTEGER PRIMARY KEY, v, r DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP);
            CREATE VIRTUAL TABLE words USING fts5 (text);
            CREATE TRIGGER index_it AFTER INSERT ON t BEGIN INSERT INTO words VALUES ('word ' || hex(randomblob(9)) || julianday()); END;
            """;
        const string History = "last_insert_rowid() || ' ' || changes() || ' ' || total_changes()";
        using TestStore one = new(Schema), other = new(Schema);
        List<string> ofOne = [], ofOther = [];

        one.Batch(() => Enumerable.Range(0, 40).ToList().ForEach(i => Apply(one, i, ofOne)));
        for (int i = 0; i < 40; i++)
        {
            other.Batch(() =>
            {
                other.Engine.Put([1, (byte)i], [2]);
                Apply(other, i, ofOther);
            });
            other.Text("SELECT random()");
            if (i % 7 == 0)
            {
                other.Reopen();
            }
        }

        Assert.Equal(ofOne, ofOther);
        Assert.Equal(["0 0 0", "2 2 2"], ofOne[..2]);
        Assert.Equal(one.Engine.Digest, other.Engine.Digest);
        Assert.Equal("64", one.Text("SELECT count(DISTINCT r) FROM t"));

        static void Apply(TestStore store, int i, List<string> results) => store.Command(
            () =>
            {
                results.Add(store.Text($"SELECT {History}"));
                store.Sql.Execute($"INSERT INTO t (v) VALUES ({History}), (NULL)");
                results.Add(store.Text($"SELECT {History}"));
                results.Add(store.Text("SELECT text || rank FROM words WHERE words MATCH 'word' ORDER BY rank, rowid LIMIT 3"));
            },
            keep: i % 5 != 4);
    }

    [Theory]
    [InlineData("CURRENT_TIMESTAMP", "2031-02-03 04:05:06")]
    [InlineData("CURRENT_DATE || CURRENT_TIME", "2031-02-0304:05:06")]
    [InlineData("datetime('NOW', 'subsec', '+1 day')", "2031-02-04 04:05:06.789")]
    [InlineData("strftime('%Y')", "2031")]
    [InlineData("unixepoch()", "1927857906")]
    [InlineData("date(lower('N') || 'ow')", "2031-02-03")]
    [InlineData("timediff('now', '2031-02-03')", "+0000-00-00 04:05:06.789")]
    public void Now_must_be_the_replicated_time_in_a_command(string expression, string expected)
    {
        using TestStore store = new();
        store.Batch(() => store.Command(() => Assert.Equal(expected, store.Text($"SELECT {expression}"))));
        Assert.NotEqual("2031-02-03 04:05:06", store.Text("SELECT CURRENT_TIMESTAMP"));
    }

    [Theory]
    [InlineData("dbstat")]
    [InlineData("sqlite_dbpage")]
    [InlineData("sqlite_stmt")]
    [InlineData("bytecode")]
    public void Library_must_lack_the_tables_that_show_pages_and_statements(string table)
    {
        using TestStore store = new();
        Assert.Contains("no such table", Record.Exception(() => store.Text($"SELECT 1 FROM {table}")).Message, StringComparison.Ordinal);
    }
}
