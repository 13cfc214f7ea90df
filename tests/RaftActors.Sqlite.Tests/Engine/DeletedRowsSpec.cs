using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Files;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Each value repeats a token of its own, so that any piece of it can be recognized in the bytes of a file.</summary>
public sealed partial class DeletedRowsSpec(ITestOutputHelper output)
{
    private const string Schema = """
        CREATE TABLE plain (id INTEGER, text TEXT);
        CREATE INDEX plain_by_text ON plain (text);
        CREATE TABLE keyed (text TEXT PRIMARY KEY, id INTEGER) WITHOUT ROWID;
        """;

    private int _tokens;

    [Fact]
    public async Task A_copy_must_hold_no_deleted_row_and_all_others()
    {
        foreach (int seed in TestSeed.Range(1, 1))
        {
            using TestStore store = new(Schema), copy = new();
            Churn(store, new Random(seed), batches: 40);
            store.Batch(() => store.Raise(() => store.Sql.Execute("CREATE TABLE gone AS SELECT 'tok' || 99999999 FROM plain")));
            store.Batch(() => store.Raise(() => store.Sql.Execute("DROP TABLE gone")));
            Assert.NotEmpty(TokensInFiles(store).Except(LiveTokens(store)));

            byte[] export = await store.ExportAsync();
            await copy.ImportAsync(export);

            Assert.Empty(TokensIn(export).Except(LiveTokens(store)));
            Assert.Equal(ContentOf(store), ContentOf(copy));
            Churn(copy, new Random(seed), batches: 5);
            AssertIntact(copy);
        }
    }

    [Fact]
    public void A_purge_must_remove_deleted_rows_from_the_files_while_batches_go_on()
    {
        foreach (int seed in TestSeed.Range(1, 1))
        {
            using TestStore store = new(Schema);
            Random random = new(seed);
            Churn(store, random, batches: 40);
            HashSet<string> deleted = [.. TokensInFiles(store).Except(LiveTokens(store))];
            Assert.NotEmpty(deleted);

            Assert.Null(store.Engine.BeginPurge());
            Churn(store, random, batches: 4);
            store.Engine.RunPurge();
            Churn(store, random, batches: 4);
            (string content, ulong digest) = (ContentOf(store), store.Engine.Digest);
            Assert.Null(store.Engine.EndPurge());

            Assert.Equal((content, digest), (ContentOf(store), store.Engine.Digest));
            Assert.Empty(TokensInFiles(store).Intersect(deleted));
            Churn(store, random, batches: 4);
            Assert.Empty(TokensInFiles(store).Intersect(deleted));
            store.Reopen();
            AssertIntact(store);
        }
    }

    /// <summary>SQLite leaves the page at 1 GiB empty, and its pointer map steps around it.</summary>
    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_store_beyond_one_gibibyte_must_be_copied_and_purged()
    {
        const string Rows = """
            WITH RECURSIVE n(i) AS (SELECT @first UNION ALL SELECT i + 1 FROM n WHERE i < @first + 9999)
            INSERT INTO large SELECT i, replace(hex(zeroblob(iif(i % 10, 30, 600))), '00', iif(i % 7, 'abcdefghijk', 'tok00000001')) FROM n
            """;
        StoreOptions options = TestStore.Options with { Vfs = null };
        using TestStore store = new("CREATE TABLE large (id INTEGER PRIMARY KEY, text TEXT)", options), copy = new(null, options);
        for (int first = 0; first < 1_200_000; first += 10_000)
        {
            Assert.Null(store.Apply(Rows, new { first }));
        }

        Assert.Null(store.Apply("DELETE FROM large WHERE id % 7 = 0"));
        Stopwatch watch = Stopwatch.StartNew();
        await using (FileStream export = File.Create(Path.Combine(copy.Folder, "export")))
        {
            await store.Engine.ExportAsync(export, CancellationToken.None);
            Measured("copy");
            export.Position = 0;
            await copy.Engine.ImportAsync(export, CancellationToken.None);
            Measured("import");
        }

        Assert.Null(store.Engine.BeginPurge());
        Measured("begin of the purge, between batches");
        store.Engine.RunPurge();
        Measured("purge, beside the batches");
        Assert.Null(store.Apply(Rows.Replace("tok", "new", StringComparison.Ordinal), new { first = 2_000_000 }));
        watch.Restart();
        Assert.Null(store.Engine.EndPurge());
        Measured("end of the purge after 10,000 rows, between batches");

        Assert.InRange(new FileInfo(store.File).Length, 1L << 30, int.MaxValue);
        Assert.Empty(ByteSearch.FilesWith(store.Folder, "tok0").Concat(ByteSearch.FilesWith(copy.Folder, "tok0")));
        AssertIntact(store);
        AssertIntact(copy);

        void Measured(string what)
        {
            output.WriteLine($"{new FileInfo(store.File).Length >> 20} MiB, {what}: {watch.Elapsed.TotalSeconds:0.00} s");
            watch.Restart();
        }
    }

    [Theory]
    [InlineData("fts5")]
    [InlineData("fts4")]
    public async Task A_merge_must_remove_deleted_words_from_a_full_text_index(string module)
    {
        const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)";
        using TestStore store = new($"CREATE VIRTUAL TABLE \"my notes\" USING {module}(text)");
        store.Apply("INSERT INTO \"my notes\" VALUES ('call mustermann'), ('call bob')");
        store.Apply("DELETE FROM \"my notes\" WHERE text MATCH 'mustermann'");
        store.Apply($"{Many} INSERT INTO \"my notes\" SELECT 'word' || i || hex(randomblob(20)) FROM n");
        ulong digest = store.Engine.Digest;

        int steps = 1;
        while (store.Engine.MergeIndexes(isFirstStep: steps == 1))
        {
            Assert.InRange(++steps, 2, 20);
        }

        Assert.Equal(module == "fts5", steps > 2);
        Assert.False(ByteSearch.Holds(await store.ExportAsync(), "mustermann"));
        Assert.Null(store.Engine.BeginPurge());
        store.Engine.RunPurge();
        Assert.Null(store.Engine.EndPurge());

        Assert.Empty(ByteSearch.FilesWith(store.Folder, "mustermann"));
        Assert.Equal(("call bob", digest), (store.Text("SELECT text FROM \"my notes\" WHERE text MATCH 'call'"), store.Engine.Digest));
    }

    [Fact]
    public void A_purge_must_not_wait_for_a_long_read_and_must_not_claim_success()
    {
        using TestStore store = new(Schema, TestStore.Options with { Vfs = null });
        store.Apply("INSERT INTO plain VALUES (1, 'a')");
        using SqliteConnection shell = new($"Data Source={store.File};Mode=ReadOnly;Pooling=false");
        shell.Open();
        shell.Execute("BEGIN; SELECT * FROM plain");
        Assert.Contains("is reading it", store.Engine.BeginPurge(), StringComparison.Ordinal);

        shell.Execute("COMMIT");
        Assert.Null(store.Engine.BeginPurge());
        store.Apply("INSERT INTO plain VALUES (2, 'b')");
        shell.Execute("BEGIN; SELECT * FROM plain");
        store.Engine.RunPurge();

        Assert.Contains("is reading it", store.Engine.EndPurge(), StringComparison.Ordinal);
        Assert.Null(store.Engine.Failure);
    }

    [GeneratedRegex("tok[0-9]{8}")]
    private static partial Regex Token();

    private static HashSet<string> TokensIn(byte[] bytes) => [.. Token().Matches(Encoding.Latin1.GetString(bytes)).Select(m => m.Value)];

    private static HashSet<string> TokensInFiles(TestStore store) =>
        [.. Directory.GetFiles(store.Folder).SelectMany(file => TokensIn(ByteSearch.Read(file)))];

    private static HashSet<string> LiveTokens(TestStore store) =>
        [.. store.Sql.Query<string>("SELECT substr(text, 1, 11) FROM plain UNION SELECT substr(text, 1, 11) FROM keyed")];

    private static string ContentOf(TestStore store) =>
        store.Text("SELECT rowid || text FROM plain UNION ALL SELECT id || text FROM keyed ORDER BY 1");

    private static void AssertIntact(TestStore store)
    {
        store.Engine.Dispose();
        using SqliteConnection shell = new($"Data Source={store.File};Pooling=false");
        Assert.Equal("ok", shell.ExecuteScalar<string>("PRAGMA integrity_check"));
    }

    /// <summary>Sizes around those at which cells of tables and of indexes overflow, and chains of several pages.</summary>
    private void Churn(TestStore store, Random random, int batches)
    {
        for (int batch = 0; batch < batches; batch++)
        {
            store.Batch(() => Assert.Null(store.Command(() =>
            {
                for (int step = 0; step < 12; step++)
                {
                    string table = random.Next(2) == 0 ? "plain" : "keyed";
                    int tokens = 1 + random.Next(random.GetItems([5, 5, 100, 400, 1200], 1)[0]);
                    var row = new { id = random.Next(60), text = string.Concat(Enumerable.Repeat($"tok{++_tokens:d8} ", tokens)) };
                    store.Sql.Execute(
                        random.Next(8) switch
                        {
                            0 => $"DELETE FROM {table} WHERE id = @id",
                            1 => $"UPDATE OR REPLACE {table} SET text = @text WHERE id = @id",
                            _ => $"INSERT INTO {table} (id, text) VALUES (@id, @text)",
                        },
                        row);
                }
            })));
        }

        store.Apply("DELETE FROM plain WHERE id % 5 = @rest", new { rest = random.Next(5) });
    }
}
