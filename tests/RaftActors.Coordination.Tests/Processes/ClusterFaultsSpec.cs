using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Processes;

/// <summary>Akka's own singleton, sharding and <c>lease-majority</c>, in processes that write to a fenced resource.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class ClusterFaultsSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task A_node_that_shuts_down_must_hand_its_actors_over_without_waiting_for_the_timeout()
    {
        await using ProcessCluster cluster = new(nodes: 3, output) { LeaseTimeout = TimeSpan.FromMinutes(10) };
        List<int> nodes = [1, 2, 3];
        cluster.StartWithVotersInside();
        await cluster.UntilServedByAsync(nodes);

        int leaving = cluster.SingletonNode;
        cluster[leaving].Signal("TERM");
        nodes.Remove(leaving);
        await cluster.UntilServedByAsync(nodes);

        cluster.Resource.AssertOneHolderAtATime();
    }

    [Fact]
    public async Task With_voters_inside_an_isolated_node_must_stop_its_actors_before_they_start_elsewhere_and_down_itself()
    {
        await using ProcessCluster cluster = new(nodes: 3, output);
        List<int> nodes = [1, 2, 3];
        cluster.StartWithVotersInside();
        await cluster.UntilServedByAsync(nodes);

        int isolated = cluster.SingletonNode;
        cluster.Isolate(isolated);
        nodes.Remove(isolated);
        await cluster.UntilServedByAsync(nodes);
        await cluster.UntilAsync(() => cluster.HasExited(isolated));

        Assert.Equal(1, await cluster.ReleaseResolverLeaseAsync(nodes));
        Assert.All(cluster.Resource.Holds.Where(hold => hold.Node == isolated), hold => Assert.True(hold.HasStopped));
        cluster.Resource.AssertOneHolderAtATime();
    }

    [Fact]
    public async Task With_three_raftactors_nodes_a_paused_killed_or_isolated_holder_must_never_write_after_its_successor()
    {
        await using ProcessCluster cluster = new(nodes: 4, output);
        List<int> nodes = [1, 2, 3, 4];
        cluster.StartWithThreeRaftActorsNodes();
        await cluster.UntilServedByAsync(nodes);

        // SIGSTOP until everything has moved. When the node continues, its actors stop and the resource refuses their writes.
        int paused = cluster.SingletonNode;
        cluster[paused].Signal("STOP");
        nodes.Remove(paused);
        await cluster.UntilServedByAsync(nodes);
        FencedResource.Hold[] frozen = [.. cluster.Resource.Holds.Where(hold => hold.Node == paused && !hold.HasStopped)];
        cluster[paused].Signal("CONT");
        await cluster.UntilAsync(() => cluster.Resource.Holds.All(hold => hold.Node != paused || hold.HasStopped));
        Assert.Contains(frozen, hold => hold.Name == "billing");
        Assert.All(frozen, hold => Assert.Contains(
            cluster.Resource.Holds, resumed => (resumed.Name, resumed.Token) == (hold.Name, hold.Token) && resumed.Refused > 0));
        await cluster[paused].KillAsync();
        Assert.Equal(1, await cluster.ReleaseResolverLeaseAsync(nodes));

        // kill -9 of the next holder, and of a voter.
        int killed = cluster.SingletonNode;
        await Task.WhenAll(cluster[killed].KillAsync(), cluster.KillVoterAsync(1));
        nodes.Remove(killed);
        await cluster.UntilServedByAsync(nodes);
        Assert.Equal(1, await cluster.ReleaseResolverLeaseAsync(nodes));

        // One against one, and both reach the voters: the lease decides who stays.
        cluster.Isolate(nodes[0]);
        await cluster.UntilAsync(() => nodes.Any(cluster.HasExited));
        await cluster.UntilServedByAsync([Assert.Single(nodes, node => !cluster.HasExited(node))]);

        cluster.Resource.AssertOneHolderAtATime(paused);
    }
}
