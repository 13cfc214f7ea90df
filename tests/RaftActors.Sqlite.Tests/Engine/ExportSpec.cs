using System.IO.Compression;
using System.IO.Pipelines;
using Dapper;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Copies of a store, and the formats that later releases must read.</summary>
[Trait("Tier", "Quick")]
public sealed class ExportSpec
{
    // 3 MB, so that an export takes several steps.
    private const string Large = """
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) INSERT INTO t SELECT i, randomblob(900) FROM n
        """;

    private const string Small = "CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES (1, 'original')";

    [Fact]
    public async Task Overlapping_exports_must_each_hold_the_state_at_their_call_while_batches_go_on()
    {
        using TestStore store = new(Large, TestStore.Options with { CheckpointFrames = 16 });
        List<(Pipe Pipe, Task Export, ulong Digest)> exports = [];
        for (byte round = 0; round < 2; round++)
        {
            store.Batch(() => store.Engine.Put([1], [round]));
            Pipe pipe = new();
            ulong digest = store.Engine.Digest;
            store.Batch(() =>
            {
                store.Command(() => store.Sql.Execute("DELETE FROM t WHERE id % 7 = @round", new { round }));
                exports.Add((pipe, store.Engine.ExportAsync(pipe.Writer.AsStream(), CancellationToken.None), digest));
            });
            Assert.All(Enumerable.Range(0, 20), i => store.Apply("UPDATE t SET v = randomblob(800) WHERE id % 100 = @i", new { i }));
        }

        foreach ((int round, (Pipe pipe, Task export, ulong digest)) in exports.Index())
        {
            Assert.False(export.IsCompleted);
            using TestStore copy = new();
            Task import = copy.Engine.ImportAsync(pipe.Reader.AsStream(), CancellationToken.None);
            await export;
            await pipe.Writer.CompleteAsync();
            await import;
            Assert.Equal(digest, copy.Engine.Digest);
            Assert.Equal(round, copy.Engine.Get([1])![0]);
            Assert.Null(copy.Apply("DELETE FROM t WHERE id < 9"));
            await copy.ExportAsync();
        }

        Assert.Equal(["state.db", "state.db-shm", "state.db-wal"], Directory.GetFiles(store.Folder).Select(Path.GetFileName).Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Export_and_import_that_wait_for_their_streams_must_end_on_disposal_and_cancellation(bool disposes)
    {
        using TestStore store = new(Large), copy = new();
        using CancellationTokenSource cancellation = new();
        Pipe unread = new();
        Task export = store.Engine.ExportAsync(unread.Writer.AsStream(), cancellation.Token);
        Task import = copy.Engine.ImportAsync(new Pipe().Reader.AsStream(), cancellation.Token);
        Assert.InRange((await unread.Reader.ReadAsync()).Buffer.Length, 1, 2 << 20);

        Array.ForEach<Action>(disposes ? [store.Engine.Dispose, copy.Engine.Dispose] : [cancellation.Cancel], end => end());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => export);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => import);
        Assert.Null(store.Engine.Failure);
        store.Engine.Dispose();
        Assert.Equal([store.File], Directory.GetFiles(store.Folder));
    }

    [Fact]
    public async Task Disposal_must_be_safe_beside_all_background_work_and_discard_the_open_batch()
    {
        using TestStore store = new(Large, TestStore.Options with { CheckpointFrames = 1, SmallBytes = 0, ScrubInterval = TimeSpan.Zero });
        for (int i = 0; i < 20; i++)
        {
            store.Apply("UPDATE t SET v = @i WHERE id = 1", new { i });
            Task[] work = [store.Engine.ExportAsync(Stream.Null, CancellationToken.None), store.Engine.SyncAsync()];
            store.Engine.BeginBatch();
            store.Command(() => store.Sql.Execute("DELETE FROM t WHERE id <= @last", new { last = 1 + (i * 100) }));
            SqliteStore disposed = store.Engine;
            store.Reopen();

            Exception? error = await Record.ExceptionAsync(() => Task.WhenAll(work));
            Assert.True(error is null or OperationCanceledException or ObjectDisposedException, $"{error}");
            Assert.Null(disposed.Failure);
            Assert.Equal($"{i}", store.Text("SELECT v FROM t WHERE id = 1"));
        }
    }

    [Fact]
    public async Task Import_must_refuse_a_copy_that_is_damaged_incomplete_or_of_a_later_release()
    {
        using TestStore store = new(Small);
        byte[] good = await store.ExportAsync();
        byte[][] bad = [[], good[..20], good[..^8], good[..^1], [.. good[..16], .. good[(16 + 4104)..]], With(0), With(13), With(5000)];
        foreach (byte[] copy in bad)
        {
            using TestStore target = new();
            await Assert.ThrowsAsync<InvalidDataException>(() => target.ImportAsync(copy));
        }

        using TestStore older = new();
        await Assert.ThrowsAsync<NotSupportedException>(() => older.ImportAsync(With(8)));

        byte[] With(int changed) => [.. good.Select((b, i) => i == changed ? (byte)(b ^ 2) : b)];
    }

    [Fact]
    public async Task Rows_that_no_command_has_written_must_not_spread()
    {
        using TestStore store = new(Small), target = new();
        using MemoryStream copy = new();
        store.Tamper("UPDATE t SET v = 'changed'");

        IOException refusal = await Assert.ThrowsAsync<IOException>(() => store.Engine.ExportAsync(copy, CancellationToken.None));
        Assert.Contains("rows of t were changed", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidDataException>(() => target.ImportAsync(copy.ToArray()));
    }

    [Theory]
    [InlineData("state-1.db.gz")]
    [InlineData("export-1.gz")]
    public async Task Frozen_sample_must_open_with_the_digest_that_it_was_written_with(string name)
    {
        using MemoryStream sample = new();
        string path = Path.Combine(Repository.Root, "tests/RaftActors.Sqlite.Tests/Engine/Samples", name);
        await using (GZipStream packed = new(File.OpenRead(path), CompressionMode.Decompress))
        {
            await packed.CopyToAsync(sample);
        }

        using TestStore store = new();
        if (name.StartsWith("export", StringComparison.Ordinal))
        {
            await store.ImportAsync(sample.ToArray());
        }
        else
        {
            store.Engine.Dispose();
            await File.WriteAllBytesAsync(store.File, sample.ToArray());
            store.Reopen();
        }

        // The same commands must also still give the same rows, random numbers included.
        using TestStore today = new("""
            CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT, weight REAL, data BLOB, at DEFAULT CURRENT_TIMESTAMP);
            CREATE INDEX t_name ON t (name);
            INSERT INTO t (id, name, weight, data) VALUES (1, 'a name of some length', 2.5, randomblob(11)), (2, NULL, 3, random())
            """);
        Assert.Equal((0x629FB0F8BABF6B0BUL, 0x629FB0F8BABF6B0BUL), (store.Engine.Digest, today.Engine.Digest));
        Assert.Equal("2.5,3", store.Text("SELECT weight FROM t ORDER BY id"));
        Assert.Equal([4, 5], store.Engine.Get([1, 2, 3])!);
        await store.ExportAsync();
    }
}
