using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Deleted rows give their space back.</summary>
[Trait("Tier", "Quick")]
public sealed class VacuumSpec
{
    private const int MB = 1 << 20;

    // 16 MB.
    private const string Large = """
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 4096) INSERT INTO t SELECT i, zeroblob(4000) FROM n
        """;

    private const string DeleteMost = "DELETE FROM t WHERE id <= 4000";

    [Fact]
    public async Task A_file_and_its_copies_must_shrink_by_4_MB_with_each_batch_and_keep_their_digest()
    {
        using TestStore store = new(Large), copy = new();
        await copy.ImportAsync(await store.ExportAsync());
        Assert.Null(copy.Apply(DeleteMost));
        ulong digest = copy.Engine.Digest;

        Assert.InRange((await copy.ExportAsync()).Length, 12 * MB, 13 * MB);
        copy.Batch(() => { });
        Assert.InRange((await copy.ExportAsync()).Length, 8 * MB, 9 * MB);
        await Poll.UntilAsync(
            () =>
            {
                copy.Batch(() => { });
                return new FileInfo(copy.File).Length < 6 * MB;
            },
            what: "a checkpoint to truncate the file");

        Array.ForEach([1, 2], _ => copy.Batch(() => { }));
        copy.Reopen();
        await store.ImportAsync(await copy.ExportAsync());
        Assert.InRange(new FileInfo(store.File).Length, MB, 2 * MB);
        Assert.Equal((digest, digest, "96"), (copy.Engine.Digest, store.Engine.Digest, store.Text("SELECT count(*) FROM t")));
    }

    [Fact]
    public async Task A_file_without_a_page_map_must_keep_its_size_and_have_the_same_digest()
    {
        using TestStore store = new(Large), plain = new(Large);
        plain.Engine.Dispose();
        plain.Tamper("PRAGMA auto_vacuum = NONE; VACUUM");
        plain.Reopen();

        Assert.All([store, plain], each => Assert.Null(each.Apply(DeleteMost)));

        Assert.Equal(store.Engine.Digest, plain.Engine.Digest);
        Assert.InRange((await plain.ExportAsync()).Length, 16 * MB, 17 * MB);
    }
}
