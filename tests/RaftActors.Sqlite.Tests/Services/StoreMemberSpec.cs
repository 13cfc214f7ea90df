using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Sqlite.Tests.Members;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Members of all kinds with a state on disk: what they get, deliver and report.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreMemberSpec
{
    [Fact]
    public async Task Deletion_of_a_members_data_must_leave_no_folder_of_its_state()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        (RaftStreams streams, StreamId id) = (RaftStreams.Get(cluster.System(1)), cluster.Member(1).Id);
        string states = Path.Combine(cluster.DataOf(1), "state");
        await streams.StopStreamAsync(id);
        Assert.Single(Directory.GetDirectories(states));

        await streams.DeleteDataAsync(id, new NodeId(1));

        Assert.Empty(Directory.GetDirectories(states));
    }

    [Fact]
    public async Task Subscriptions_must_leave_out_rejected_commands_after_a_restart_and_after_a_copy()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(1);
        await cluster.SellAsync(1, 1);
        await cluster.CompactAsync();
        (_, LogIndex position) = await cluster.Shop(1).QueryWithIndexAsync(new Sold());
        await cluster.Shop(1).HoldLogAsync("audit", position);
        await cluster.SellAsync(1, 2);
        await Assert.ThrowsAsync<CommandRejectedException>(() => cluster.Shop(1).ProposeAsync(new Sell(-1)));
        await cluster.SellAsync(1, 3);
        await cluster.CompactAsync();
        await cluster.RestartAsync(1);
        Assert.Equal([2, 3], await ReadAsync(cluster, 1, position, 2));

        await AddAsync(cluster, 2, MemberKind.Learner);
        Assert.Equal(6, await cluster.SoldAsync(2));
        Assert.Equal([2, 3], await ReadAsync(cluster, 2, position, 2));

        // The copy that the learner has received is all that it has for the reader.
        await Assert.ThrowsAsync<CommandRejectedException>(() => cluster.Shop(2).ProposeAsync(new Sell(-1)));
        await cluster.SellAsync(1, 4);
        await cluster.CompactAsync();
        await StoreBackupSpec.BackUpAsync(cluster, 2, "learner");
        await cluster.RestartAsync(2);
        Assert.Equal([2, 3, 4], await ReadAsync(cluster, 2, position, 3));

        await cluster.Shop(1).ReleaseLogAsync("audit");
        await cluster.CompactAsync();
        await cluster.CopiesAreDeletedAsync();
    }

    [Fact]
    public async Task Log_only_member_must_vote_and_come_back_after_a_restart()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(1);
        await cluster.SellAsync(1, 1);
        await cluster.CompactAsync();
        await AddAsync(cluster, 2, MemberKind.LogOnly);
        await cluster.SellAsync(1, 10);
        await cluster.RestartAsync(2);
        await cluster.SellAsync(1, 100);

        Assert.IsType<MembershipCommitted>(await cluster.Member(1).PromoteAsync(new NodeId(2)));
        Assert.Equal(111, await cluster.SoldAsync(2));
    }

    [Fact]
    public async Task Snapshot_must_let_the_log_be_truncated_and_report_no_size()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(1, "snapshot-reserved-entries = 1000");
        ConcurrentQueue<long> sizes = new();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "raftactors.snapshot.size")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, size, _, _) => sizes.Enqueue(size));
        listener.Start();
        await cluster.StartAllAsync();
        await cluster.SellAsync(1, 1);
        await cluster.SoldAsync(1);

        LogIndex synced = Assert.IsType<SnapshotCompleted>(await cluster.Member(1).TakeSnapshotAsync()).Index;
        await cluster.SellAsync(1, 10);
        Assert.IsType<LogNotTruncated>(await cluster.Member(1).TruncateLogAsync(synced.Next.Next));
        Assert.Equal(new LogTruncated(synced.Next), await cluster.Member(1).TruncateLogAsync(synced.Next));
        Assert.DoesNotContain(0, sizes);

        await cluster.RestartAsync(1);
        Assert.Equal(11, await cluster.SoldAsync(1));
        Assert.Equal(synced, (await cluster.Member(1).GetStatusAsync()).SnapshotIndex);
    }

    [Fact]
    public async Task Member_must_not_be_ready_while_it_loads_a_copy()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(3);
        (int leader, int lagging, _) = await cluster.RolesAsync();
        await cluster.SellAsync(lagging, 1);
        await cluster.Member(leader).PauseReplicationAsync(new NodeId((uint)lagging), TimeSpan.FromMinutes(1));
        for (int i = 0; i < 5; i++)
        {
            await cluster.SellAsync(leader, 10);
        }

        await cluster.SoldAsync(leader);
        Assert.IsType<SnapshotCompleted>(await cluster.Member(leader).TakeSnapshotAsync());
        cluster.Disk(lagging).Hold();
        await cluster.Member(leader).PauseReplicationAsync(new NodeId((uint)lagging), TimeSpan.Zero);
        await Poll.UntilAsync(() => cluster.Disk(lagging).Copies == 1);

        Task<HealthStatus[]> health = Task.WhenAll(cluster.HealthAsync(lagging, "live"), cluster.HealthAsync(lagging, "ready"));
        StreamStatus status = await cluster.Member(lagging).UntilAsync(status => status.Health == StreamHealth.CatchingUp);
        Assert.Contains("loading the leader's state", status.HealthReason, StringComparison.Ordinal);
        HealthStatus[] reported = await health;
        Assert.Equal([HealthStatus.Healthy, HealthStatus.Unhealthy], reported);
        cluster.Disk(lagging).Release();
        await cluster.Member(lagging).UntilAsync(status => status.IsReady);
        Assert.Equal(51, await cluster.SoldAsync(lagging));
    }

    [Fact]
    public async Task Full_disk_must_make_a_member_unready_until_there_is_space()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(3);
        (int leader, int full, _) = await cluster.RolesAsync();
        await cluster.SellAsync(full, 1);
        cluster.Disk(full).IsFull = true;
        await cluster.SellAsync(leader, 10);

        await cluster.WarnedAsync("is offline until disk space is available");
        Assert.Equal(HealthStatus.Healthy, await cluster.HealthAsync(full, "live"));
        await Poll.UntilAsync(() => cluster.HealthAsync(full, "ready"), health => health == HealthStatus.Unhealthy);
        cluster.Disk(full).IsFull = false;
        await Poll.UntilAsync(() => cluster.HealthAsync(full, "ready"), health => health == HealthStatus.Healthy);
        Assert.Equal(11, await cluster.SoldAsync(full));
    }

    private static async Task AddAsync(ShopCluster cluster, int node, MemberKind kind)
    {
        await cluster.StartAsync(node);
        await cluster.Member(1).UntilAsync(status => status.IsReady);
        Assert.IsType<MembershipCommitted>(await cluster.Member(1).AddMemberAsync(cluster.Voter(node) with { Kind = kind }));
    }

    private static Task<List<long>> ReadAsync(ShopCluster cluster, int node, LogIndex after, int count) =>
        cluster.Shop(node).SubscribeAsync(after).Select(applied => ((Sell)applied.Command).Amount).Take(count).ToListAsync().AsTask()
            .WaitAsync(Poll.Limit);
}
