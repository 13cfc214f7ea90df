using System.Diagnostics;
using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Backups of a state on disk, and clusters that are restored from them.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreBackupSpec
{
    [Fact]
    public async Task Backup_must_hold_a_copy_on_any_member_idle_restarted_or_under_load()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(3, "snapshot-every-entries = 20");
        (int leader, int follower, _) = await cluster.RolesAsync();
        await cluster.SellAsync(leader, 1);

        // The newest snapshot has no content, then it has, then that is deleted.
        await cluster.CompactAsync();
        await BackUpAsync(cluster, leader, "first");
        await BackUpAsync(cluster, leader, "again");
        await cluster.CopiesAreDeletedAsync();
        await BackUpAsync(cluster, leader, "later");
        await cluster.RestartAsync(follower);
        await BackUpAsync(cluster, follower, "restarted");

        using CancellationTokenSource enough = new();
        long sold = 1;
        Task load = Task.Run(async () =>
        {
            for (; !enough.IsCancellationRequested; Interlocked.Increment(ref sold))
            {
                await cluster.SellAsync(leader, 1);
            }
        });
        await Poll.UntilAsync(() => Interlocked.Read(ref sold) > 30);
        long acknowledged = Interlocked.Read(ref sold);
        string[] files = await Task.WhenAll(
            BackUpAsync(cluster, follower, "a"), BackUpAsync(cluster, follower, "b"), BackUpAsync(cluster, leader, "c"));
        await enough.CancelAsync();
        await load;
        await cluster.CopiesAreDeletedAsync();

        await using ShopCluster restored = await RestoreAsync(1, files[1]);
        Assert.InRange(await restored.SoldAsync(1), acknowledged, sold);
    }

    [Fact]
    public async Task Restore_must_bring_back_sessions_keys_timers_and_readers_on_other_nodes()
    {
        await using ShopCluster old = await ShopCluster.StartedAsync<Shop>(1);
        await old.Shop(1).HoldLogAsync("audit", LogIndex.Zero);
        long keyed = await old.Shop(1).ProposeOnceAsync("order-1", new Sell(1));
        await Assert.ThrowsAsync<CommandRejectedException>(() => old.Shop(1).ProposeAsync(new Sell(-1)));
        RaftSession<IShopCommand, object?> session = await old.Shop(1).OpenSessionAsync(new() { Timeout = TimeSpan.FromMinutes(10) });
        await session.ProposeAsync(new Sell(10));
        await old.Shop(1).ProposeAsync(new SellLater(100, TimeSpan.FromSeconds(1)));
        string file = await BackUpAsync(old, 1, "shop");
        await old.StopAllAsync();

        await using ShopCluster restored = await RestoreAsync(2, file);
        await Poll.UntilAsync(() => restored.SoldAsync(2), sold => sold == 111);
        Assert.Equal(keyed, await restored.Shop(2).ProposeOnceAsync("order-1", new Sell(1)));

        // A repetition is answered from the session, so its bytes are never decoded.
        ProposeOptions repetition = new() { Session = new SessionSerial(session.Session.Id, 1) };
        Assert.IsType<ProposalCommitted>(await restored.Member(await restored.LeaderAsync()).ProposeAsync(new byte[] { 1 }, repetition));
        Assert.Equal(111, await restored.SoldAsync(2));

        await restored.RestartAsync(2);
        await restored.ElectAsync();
        await restored.SellAsync(2, 1000);
        long[] amounts = await restored.Shop(2).SubscribeAsync().Select(applied => applied.Command).OfType<Sell>()
            .Select(sell => sell.Amount).Take(4).ToArrayAsync().AsTask().WaitAsync(Poll.Limit);
        Assert.Equal([1, 10, 100, 1000], amounts);
    }

    [Fact]
    public async Task Restore_must_set_aside_the_store_of_the_old_cluster()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(1);
        await cluster.SellAsync(1, 1);
        string file = await BackUpAsync(cluster, 1, "shop");
        await cluster.SellAsync(1, 10);
        await cluster.StopAsync(1);
        Directory.Delete(Path.Combine(cluster.DataOf(1), "log"), recursive: true);
        Directory.Delete(Path.Combine(cluster.DataOf(1), "snapshots"), recursive: true);

        cluster.Prepare = system => RaftBackup.RestoreAsync(system, [file], new() { Purpose = RestorePurpose.Production });
        await cluster.StartAsync(1);
        Assert.Equal(1, await cluster.SoldAsync(1));
        Assert.True(Directory.Exists(Path.Combine(cluster.StatesOf(1).Single(), "foreign-1")));

        cluster.Prepare = null;
        await cluster.CopiesAreDeletedAsync();
        await cluster.RestartAsync(1);
        Assert.Equal(1, await cluster.SoldAsync(1));
    }

    [Fact]
    public async Task Backup_must_not_take_a_copy_that_began_before_it()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(1);
        await cluster.SellAsync(1, 1);
        cluster.Disk(1).Hold();
        Task<string> first = BackUpAsync(cluster, 1, "first");
        await Poll.UntilAsync(() => cluster.Disk(1).Copies == 1);
        await cluster.SellAsync(1, 10);
        Task<string> second = BackUpAsync(cluster, 1, "second");
        int reports = Reports();
        await Poll.UntilAsync(() => Reports() >= reports + 2);
        cluster.Disk(1).Release();

        await first;
        await using ShopCluster restored = await RestoreAsync(1, await second);
        Assert.Equal(11, await restored.SoldAsync(1));

        int Reports() => cluster.Log.Count(line => $"{line.Message}".Contains("is copying its state", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Backup_must_fail_without_a_file_when_the_copy_fails_or_is_cancelled()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(1);
        await cluster.SellAsync(1, 1);
        cluster.Disk(1).Hold();
        using CancellationTokenSource cancel = new();
        Task cancelled = BackUpAsync(cluster, 1, "shop", cancel.Token);
        await Poll.UntilAsync(() => cluster.Disk(1).Copies == 1);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        cluster.Disk(1).Release();
        await cluster.LoggedAsync("snapshot of entry");
        await cluster.CopiesAreDeletedAsync();

        cluster.Disk(1).Hold();
        Task failed = BackUpAsync(cluster, 1, "shop");
        await Poll.UntilAsync(() => cluster.Disk(1).Copies == 2);
        cluster.Disk(1).Release(SlowDisk.Full());
        Assert.Contains("the disk is full", (await Assert.ThrowsAsync<BackupException>(() => failed)).Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(cluster.Folder.Path));

        await BackUpAsync(cluster, 1, "shop");
    }

    [Fact]
    public async Task Backup_must_keep_to_the_rate_of_snapshot_transfers()
    {
        const int Block = 16 << 10, Rate = 512 << 10;
        await using ShopCluster cluster =
            await ShopCluster.StartedAsync<Shop>(1, $"snapshot-block-bytes = {Block}, snapshot-bytes-per-second = {Rate}");
        await cluster.SellAsync(1, 1, new string('x', 256 << 10));
        long began = Stopwatch.GetTimestamp();
        string file = await BackUpAsync(cluster, 1, "shop");

        // The node's clock advances in steps.
        double least = (0.8 * ((await RaftBackup.VerifyAsync(file))[0].Bytes - Block)) / Rate;
        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, least, double.MaxValue);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Tool_must_show_a_long_copy_on_another_node_and_restore_it_from_appsettings()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(1);
        await cluster.SellAsync(1, 7);

        // Node 2 knows node 1, and is no member of the stream.
        await cluster.StartAsync(2);
        cluster.Disk(1).Hold();
        string file = cluster.Folder.File("shop.backup");
        using (TestProcess tool = cluster.StartTool(2, "backup", "--all-streams", "--out", file))
        {
            await tool.PrintsAsync("node 1 is copying the state of stream shop: 0 MiB so far");
            await cluster.SellAsync(1, 10);
            cluster.Disk(1).Release();
            (await tool.WaitAsync()).MustBe(0, "\"effective_version\":1");
        }

        (await Tool.RunAsync("backup", "--verify", file)).MustBe(0, "\"stream\":\"shop\"");
        await using ShopCluster restored = ShopCluster.Of<SlowShop>(1);
        string settings = restored.Folder.File("appsettings.json");
        Dictionary<int, string> nodes = new() { [1] = restored.Address(1) };
        await File.WriteAllTextAsync(settings, JsonSerializer.Serialize(new { Raft = new { NodeId = 1, Nodes = nodes, DataPath = "1" } }));
        (await Tool.RunAsync("restore", "--from", file, "--config", settings, "--as", "production")).MustBe(0, "Node 1 is restored");
        await restored.StartAllAsync();
        Assert.Equal(7, await restored.SoldAsync(1));
    }

    /// <summary>Returns the file, which holds a copy of the state and needs no entry.</summary>
    internal static async Task<string> BackUpAsync(ShopCluster cluster, int node, string name, CancellationToken cancellation = default)
    {
        string file = cluster.Folder.File($"{name}.backup");
        StreamBackup backup =
            Assert.Single(await RaftBackup.WriteAsync(cluster.System(node), file, [cluster.Member(node).Id], null, cancellation));
        Assert.Equal(backup.LastIndex, backup.SnapshotIndex);
        Assert.Equal(backup.Bytes, Assert.Single(await RaftBackup.VerifyAsync(file, null, cancellation)).Bytes);
        return file;
    }

    internal static async Task<ShopCluster> RestoreAsync(int nodes, string file)
    {
        ShopCluster cluster = ShopCluster.Of<Shop>(nodes);
        cluster.Prepare = system => RaftBackup.RestoreAsync(system, [file], new() { Purpose = RestorePurpose.Production });
        await cluster.StartAllAsync();
        cluster.Prepare = null;
        await cluster.ElectAsync();
        return cluster;
    }
}
