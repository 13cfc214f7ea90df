using System.Globalization;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>A member starts, and a leader feeds its followers, although its newest snapshot is damaged. With the defaults.</summary>
[Trait("Tier", "Quick")]
public sealed class DamagedSnapshotSpec
{
    // More than snapshot-reserved-entries, so that a snapshot compacts the log.
    private const int Many = 12_000;

    [Fact]
    public async Task Member_whose_log_is_complete_must_replay_it()
    {
        await using HostCluster cluster = SupervisedNode.Cluster(1);
        await (await SupervisedNode.StartAsync(cluster, 1)).AddAsync(100);
        Assert.IsType<SnapshotCompleted>(await cluster.Stream(1).TakeSnapshotAsync());
        await cluster.StopAsync(1);

        DamageNewest(cluster.DataOf(1));
        Assert.Equal(101, await (await SupervisedNode.StartAsync(cluster, 1)).AddAsync(1));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Only_voter_must_fall_back_to_the_previous_snapshot()
    {
        await using HostCluster cluster = SupervisedNode.Cluster(1);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        long total = 0;
        for (int snapshots = 0; snapshots < 3; snapshots++)
        {
            total = await AddManyAsync(node);
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
        }

        Assert.IsType<CommittedEntryUnavailable>(await node.Stream.ReadCommittedAsync(new LogIndex(Many)));
        await cluster.StopAsync(1);
        DamageNewest(cluster.DataOf(1));
        Assert.Equal(total + 1, await (await SupervisedNode.StartAsync(cluster, 1)).AddAsync(1));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Member_whose_log_is_compacted_must_vote_and_fetch_the_state_from_the_leader()
    {
        await using HostCluster cluster = SupervisedNode.Cluster(3);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        long total = await AddManyAsync(new SupervisedNode(cluster, 1));
        Assert.Equal(total + 1, await new SupervisedNode(cluster, 3).AddAsync(1));
        Assert.IsType<SnapshotCompleted>(await cluster.Stream(3).TakeSnapshotAsync());
        await cluster.StopAsync(2);
        Assert.Equal(total + 1, await new SupervisedNode(cluster, 3).AddAsync(0));
        await cluster.StopAsync(1, 3);

        DamageNewest(cluster.DataOf(3));
        SupervisedNode damaged = await SupervisedNode.StartAsync(cluster, 3);
        Assert.Equal("live 200 Healthy, ready 503 Unhealthy", await damaged.ProbesAtAsync(StreamHealth.CatchingUp, "is damaged"));

        // Node 1 stays down, and node 3 has the longer log: it must lead until node 2 has caught up.
        await cluster.StartAsync(2);
        Assert.Equal(total + 2, await damaged.AddAsync(1));

        await cluster.StopAsync(3);
        Assert.Equal(total + 3, await (await SupervisedNode.StartAsync(cluster, 3)).AddAsync(1));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Leader_must_replace_the_damaged_snapshot_that_a_returning_follower_needs()
    {
        await using HostCluster cluster = SupervisedNode.Cluster(3);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await cluster.StopAsync(3);
        long total = await AddManyAsync(new SupervisedNode(cluster, 1));

        // With the other follower stopped, nothing more is committed until node 3 has the snapshot.
        int leader = (int)(await Elections.LeaderAsync([cluster.Stream(1), cluster.Stream(2)])).NodeId.Value;
        await cluster.StopAsync(3 - leader);
        Assert.IsType<SnapshotCompleted>(await cluster.Stream(leader).TakeSnapshotAsync());
        DamageNewest(cluster.DataOf(leader));

        Assert.Equal(total + 1, await (await SupervisedNode.StartAsync(cluster, 3)).AddAsync(1));
    }

    private static async Task<long> AddManyAsync(SupervisedNode node)
    {
        await node.ReadyAsync();
        LogIndex goal = (await node.Stream.GetStatusAsync()).AppliedIndex + Many;
        RaftStream<Add, long> counter = node.System.GetRaftStream<Add, long>("counter");
        await Poll.UntilAsync(async () =>
        {
            // An election may interrupt some of them; the total is read afterwards.
            await Task.WhenAny(Task.WhenAll(Enumerable.Range(0, 1000).Select(async _ => await counter.ProposeAsync(new Add(1)))));
            return (await node.Stream.GetStatusAsync()).AppliedIndex >= goal;
        });
        return await node.AddAsync(0);
    }

    // A file's name starts with the snapshot's index, shifted by 20 bits, plus the number of the block.
    private static void DamageNewest(string data)
    {
        string file = Directory.GetFiles(Path.Combine(data, "snapshots"), "*.snap", SearchOption.AllDirectories)
            .Order(StringComparer.Ordinal)
            .Last(f => long.Parse(Path.GetFileName(f).Split('-')[0], CultureInfo.InvariantCulture) % (1 << 20) == 0);
        byte[] bytes = File.ReadAllBytes(file);
        bytes[^20] ^= 0x10;
        File.WriteAllBytes(file, bytes);
    }
}
