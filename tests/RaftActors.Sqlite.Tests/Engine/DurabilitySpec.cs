using System.IO.Pipelines;
using Dapper;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Crashes at every write and sync, and the work that keeps the WAL short.</summary>
[Trait("Tier", "Quick")]
public sealed class DurabilitySpec
{
    private const string Table = "CREATE TABLE t (id INTEGER PRIMARY KEY, v)";
    private const string LargeWrite = "INSERT INTO t (v) VALUES (zeroblob(40000000))";
    private const int LargeBytes = 40_000_000;

    private static readonly StoreOptions Eager = TestStore.Options with { CheckpointFrames = 8, FramesDuringCheckpoint = 8 };

    public enum Crash
    {
        Kill,
        PowerCut,
        PowerCutThatKeepsSomeWrites,
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(Crash.Kill, false, 0)]
    [InlineData(Crash.PowerCut, false, 0)]
    [InlineData(Crash.PowerCutThatKeepsSomeWrites, false, 1)]
    [InlineData(Crash.PowerCut, true, 0)]
    [InlineData(Crash.PowerCutThatKeepsSomeWrites, true, 2)]
    public async Task Crash_at_any_step_must_leave_whole_batches_and_all_that_were_synced(Crash crash, bool imports, int seed)
    {
        using TestStore store = new(null, Eager, isRecorded: true);
        List<ulong> digests = [0];
        List<(int Step, int Batch)> promised = [(0, 0)];
        int firstStep = 0;
        if (imports)
        {
            // The runtime does not open a store whose import was not synced.
            using TestStore source = new();
            Assert.All(Enumerable.Range(0, 3), _ => Commit(source));
            await store.ImportAsync(await source.ExportAsync());
            RecordImport(store);
            await SyncAsync();
            firstStep = promised[^1].Step;
        }

        for (int i = 0; i < 16; i++)
        {
            Commit(store);
            if (i % 5 == 3)
            {
                await SyncAsync();
            }

            if (i == 11)
            {
                store.Reopen();
            }
        }

        store.Engine.Dispose();
        DiskStep[] steps = store.Disk.Steps;
        Assert.True(steps.Count(step => step is { Call: DiskCall.Write, File: "state.db-wal", Offset: 0 }) > 2, "The WAL did not restart.");
        Random random = new(seed);
        using TemporaryFolder folder = new();
        for (int count = firstStep; count <= steps.Length; count++)
        {
            // Nothing changes between two syncs if all other writes are lost.
            bool isAfterWrite = count > firstStep && steps[count - 1].Call == DiskCall.Write;
            if (crash == Crash.PowerCut && isAfterWrite && !promised.Exists(p => p.Step == count))
            {
                continue;
            }

            Array.ForEach(Directory.GetFiles(folder.Path), File.Delete);
            Func<bool> survives = () => crash == Crash.Kill || (crash != Crash.PowerCut && random.Next(4) > 0);
            foreach ((string name, MemoryStream content) in TestDisk.After(steps.AsSpan(0, count), survives))
            {
                await File.WriteAllBytesAsync(folder.File(name), content.ToArray());
            }

            // Opening checks the whole content of so small a store.
            using TestStore after = new(folder: folder.Path);
            int batch = after.Engine.Get([0])?[0] ?? 0;
            int least = promised.Last(p => p.Step <= count).Batch;
            Assert.True(batch >= least, $"After step {count} of {steps.Length} it has {batch} batches, and {least} were promised.");
            Assert.Equal(digests[batch], after.Engine.Digest);
        }

        void Commit(TestStore target)
        {
            int batch = digests.Count;
            target.Batch(() =>
            {
                target.Raise(() => target.Sql.Execute(batch == 1 ? Table : "SELECT 1"));
                target.Command(() => target.Sql.Execute("REPLACE INTO t VALUES (@batch % 6, randomblob(1500))", new { batch }));
                target.Command(() => target.Sql.Execute("DELETE FROM t"), keep: false);
                target.Engine.Put([0], [(byte)batch]);
            });
            digests.Add(target.Engine.Digest);
            if (crash == Crash.Kill)
            {
                promised.Add((store.Disk.Steps.Length, batch));
            }
        }

        async Task SyncAsync()
        {
            await store.Engine.SyncAsync();
            promised.Add((store.Disk.Steps.Length, digests.Count - 1));
        }
    }

    [Fact]
    public void WAL_must_stay_bounded_under_sustained_load()
    {
        using TestStore store = new(Table, TestStore.Options with { CheckpointFrames = 32, FramesDuringCheckpoint = 64 });
        long longest = 0;
        for (int i = 0; i < 1000; i++)
        {
            store.Apply("REPLACE INTO t VALUES (@i % 50, randomblob(3000))", new { i });
            longest = Math.Max(longest, new FileInfo($"{store.File}-wal").Length);
        }

        Assert.InRange(longest / 4096, 1, 2 * (32 + 64));
    }

    [Fact]
    public async Task A_large_batch_and_its_checkpoint_must_never_leave_much_to_one_sync()
    {
        using TestStore store = new(Table, isRecorded: true);

        // The second change of the first row makes SQLite rewrite the checksums of all frames.
        store.Apply($"INSERT INTO t VALUES (1, 1); {LargeWrite}; UPDATE t SET v = 2 WHERE id = 1; {LargeWrite}");
        await Poll.UntilAsync(() => new FileInfo(store.File).Length > 2 * LargeBytes);

        Assert.InRange(MostUnsynced(store, "state.db-wal"), 1, PacedVfs.BytesBetweenSyncs + (1 << 20));
        Assert.InRange(MostUnsynced(store, "state.db"), 1, PacedVfs.BytesBetweenSyncs + (1 << 20));
    }

    [Fact]
    public async Task Batches_must_sync_themselves_while_a_reader_holds_up_the_checkpoints()
    {
        using TestStore store = new(Table, isRecorded: true);
        using CancellationTokenSource cancellation = new();
        store.Apply("INSERT INTO t VALUES (0, zeroblob(200000))");
        Task export = store.Engine.ExportAsync(new Pipe().Writer.AsStream(), cancellation.Token);

        Assert.All(Enumerable.Range(0, 60), _ => store.Apply("INSERT INTO t (v) VALUES (zeroblob(1000000))"));

        Assert.InRange(MostUnsynced(store, "state.db-wal"), 1, PacedVfs.BytesBetweenSyncs + (5 << 20));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => export);
    }

    [Fact]
    public void Many_small_batches_must_not_wait_for_a_sync()
    {
        using TestStore store = new(Table, TestStore.Options with { CheckpointFrames = 100_000 });
        store.Disk.Before = step => step.Call == DiskCall.Sync ? ResultCodes.IoError : 0;

        Assert.All(Enumerable.Range(0, 40), _ => Assert.Null(store.Apply("INSERT INTO t (v) VALUES (zeroblob(1000000))")));

        store.Disk.Before = null;
    }

    [Fact]
    public void A_sync_that_fails_within_a_large_batch_must_be_final()
    {
        using TestStore store = new(Table);
        int syncs = 0;
        store.Disk.Before = step => step.Call == DiskCall.Sync && syncs++ == 0 ? ResultCodes.IoError : 0;

        Assert.ThrowsAny<Exception>(() => store.Apply(LargeWrite));

        Assert.NotNull(store.Engine.Failure);
        Assert.ThrowsAny<Exception>(() => store.Apply("INSERT INTO t (v) VALUES (1)"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Batches_must_go_on_while_a_sync_or_a_checkpoint_waits_for_the_disk(bool isSync)
    {
        using TestStore store = new(Table, TestStore.Options with { CheckpointFrames = isSync ? 10_000 : 32 });
        using ManualResetEventSlim disk = new();
        TaskCompletionSource waiting = new(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Disk.Before = step => step.Call == DiskCall.Sync && waiting.TrySetResult() && !disk.Wait(Poll.Limit) ? 10 : 0;
        Task sync = isSync ? store.Engine.SyncAsync() : Task.CompletedTask;
        store.Apply("INSERT INTO t (v) VALUES (zeroblob(200000))");
        await waiting.Task.WaitAsync(Poll.Limit);

        Assert.All(Enumerable.Range(0, 100), _ => store.Apply("INSERT INTO t (v) VALUES (1)"));
        Assert.Equal(!isSync, sync.IsCompleted);
        disk.Set();
        await sync;
        await store.Engine.SyncAsync();
        store.Engine.Dispose();
    }

    [Fact]
    public async Task WAL_must_shrink_after_a_long_export_and_not_stop_batches_during_it()
    {
        using TestStore store = new(Table, Eager);
        using CancellationTokenSource cancellation = new();
        store.Apply("INSERT INTO t VALUES (0, zeroblob(200000))");
        Task export = store.Engine.ExportAsync(new Pipe().Writer.AsStream(), cancellation.Token);
        Assert.All(Enumerable.Range(0, 200), _ => store.Apply("REPLACE INTO t VALUES (1, randomblob(100))"));
        Assert.InRange(Frames(), 400, 1000);

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => export);
        await Poll.UntilAsync(() => store.Apply("REPLACE INTO t VALUES (1, randomblob(100))") is null && Frames() < 50);

        long Frames() => new FileInfo($"{store.File}-wal").Length / 4096;
    }

    /// <summary>The most bytes that were left to one sync, in whole pages of the operating system.</summary>
    private static long MostUnsynced(TestStore store, string file)
    {
        HashSet<long> dirty = [];
        int most = 0;
        foreach (DiskStep step in store.Disk.Steps.Where(step => step.File == file))
        {
            if (step is { Call: DiskCall.Write, Bytes: { } bytes })
            {
                dirty.UnionWith([step.Offset / 4096, (step.Offset + bytes.Length - 1) / 4096]);
                most = Math.Max(most, dirty.Count);
            }
            else if (step.Call == DiskCall.Sync)
            {
                dirty.Clear();
            }
        }

        return most * 4096L;
    }

    // An import bypasses SQLite. The file is read through SQLite's descriptor, because closing another one would drop its locks.
    private static unsafe void RecordImport(TestStore store)
    {
        using Database db = new(store.File, Database.ReadOnly, null);
        byte[] bytes = new byte[db.MainBytes];
        fixed (byte* start = bytes)
        {
            Assert.Equal(0, db.MainFile->Methods->Read(db.MainFile, start, bytes.Length, 0));
        }

        store.Disk.Record(new(DiskCall.Delete, "state.db-wal"));
        store.Disk.Record(new(DiskCall.Truncate, "state.db"));
        store.Disk.Record(new(DiskCall.Write, "state.db", 0, bytes));
    }
}
