using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>Indexes that depend on the text of a REAL, which has 15 digits in the older library and 17 in the newer.</summary>
public sealed class ComputedIndexSpec
{
    private const string Schema = """
        CREATE TABLE t (id INTEGER PRIMARY KEY, r REAL, label TEXT AS ('#' || r));
        CREATE INDEX on_expression ON t (CAST(r AS TEXT));
        CREATE INDEX on_column ON t (label);
        CREATE INDEX on_some ON t (id) WHERE length(r) < 18;
        INSERT INTO t (r) VALUES (1.0 / 3), (1.0 / 3), (1.0 / 3), (1.0 / 3);
        CREATE TABLE newer (v);
        CREATE INDEX on_newer_function ON newer (json_array_insert('[]', '$[0]', v));
        INSERT INTO newer VALUES (1)
        """;

    [Fact]
    public async Task A_store_must_stay_intact_and_find_its_rows_whenever_its_library_changes()
    {
        using TemporaryFolder folder = new();
        new TestStore(Schema, folder: folder.Path).Dispose();

        Assert.Equal("3,3,3", await OlderSqlite.RunAsync(nameof(ComputedIndexSpec), folder.Path, "DELETE FROM t WHERE id = 1"));
        Assert.Equal("2,2,0", ApplyAndCount(folder.Path, "DELETE FROM t WHERE id = 2"));

        using TestStore unchanged = new(folder: folder.Path, isRecorded: true);
        Assert.DoesNotContain(unchanged.Disk.Steps, step => step.Call == DiskCall.Write);
    }

    [Fact]
    public async Task A_library_under_which_an_index_is_not_unique_must_be_refused_and_change_nothing()
    {
        const string Unique = "CREATE TABLE u (r); CREATE UNIQUE INDEX digits ON u ('' || r); INSERT INTO u VALUES (0.3), (0.1 + 0.2);";
        using TemporaryFolder folder = new();
        new TestStore(Unique + Schema, folder: folder.Path).Dispose();

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => OlderSqlite.RunAsync(nameof(ComputedIndexSpec), folder.Path, ";"));

        Assert.Contains("the unique index digits with SQLite 3.50.4", refusal.Message);
        Assert.Equal("3,3,0", ApplyAndCount(folder.Path, "DELETE FROM t WHERE id = 1"));
    }

    /// <summary>Opens the store, which checks its content, and returns how many rows each index finds after the command.</summary>
    internal static string ApplyAndCount(string folder, string sql)
    {
        using TestStore store = new(folder: folder);
        return store.Apply(sql) ?? store.Text("""
            SELECT count(*) FROM t INDEXED BY on_expression WHERE CAST(r AS TEXT) = CAST(1.0 / 3 AS TEXT)
            UNION ALL SELECT count(*) FROM t INDEXED BY on_column WHERE label = '#' || (1.0 / 3)
            UNION ALL SELECT count(*) FROM t INDEXED BY on_some WHERE length(r) < 18
            """);
    }
}
