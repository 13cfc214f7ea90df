using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Journal.Tests;

namespace RaftActors.FaultInjection.Tests;

/// <summary>The disk of a process is full for a while, and it learns that only when a write fails.</summary>
[Trait("Tier", "Extended")]
public sealed class FullDiskSpec
{
    [SmallDiskFact]
    public async Task Leader_whose_disk_was_full_must_go_on_by_itself_and_have_everything_acknowledged()
    {
        using Disks disks = new();
        await using TestCluster cluster = TestCluster.Prepare(3, "raft-actors.min-free-disk-space = 0");
        Assert.Null(disks.GiveTo(cluster));
        await cluster.Nodes.StartAllAsync(TestCluster.Patience);
        CheckedLoad load = new(cluster.Nodes, clients: 4);
        load.Start();
        await load.ProgressAsync(200, TestCluster.Patience);
        int leader = await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);

        disks.OfNodes[leader].Fill();
        await cluster.LoggedAsync("is offline until disk space is available", [leader]);
        await load.ProgressAsync(200, TestCluster.Patience);
        disks.OfNodes[leader].Free();
        await load.ProgressAsync(200, TestCluster.Patience);

        await load.StopAsync();
        await cluster.Nodes.WaitForAgreementAsync(TestCluster.Patience);
        Assert.True(cluster.Nodes.IsRunning(leader), cluster.Nodes[leader].Tail(20));
        await load.VerifyAsync(leader);
    }
}
