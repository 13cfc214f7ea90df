using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Health;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

[Collection(VirtualTime.Name)]
public sealed class ElectionHealthSpec
{
    [Fact]
    public async Task Nodes_must_stay_ready_through_a_change_of_leader_but_not_without_a_quorum()
    {
        await using VirtualHosts cluster =
            new(3, streams: akka => akka.WithRaftStream<Counter>("counter")) { Timeouts = InProcessCluster.ProductDefaults };
        await cluster.StartAllAsync();
        await Poll.UntilAsync(ProbeAsync, all => all.All(status => status == HealthStatus.Healthy));
        int leader = (int)(await Member(1).GetStatusAsync()).Leader.Value;
        HashSet<HealthStatus> seen = [];

        Task transfer = Member(leader).TransferLeadershipAsync(Member((leader % 3) + 1).NodeId);
        for (int probe = 0; probe < 50 || !transfer.IsCompleted; probe++)
        {
            seen.UnionWith(await ProbeAsync());
            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }

        Assert.Equal([HealthStatus.Degraded, HealthStatus.Healthy], seen.Order());

        await cluster.StopAsync(2, 3);
        await Task.Delay(TimeSpan.FromSeconds(6));
        Assert.Equal([HealthStatus.Unhealthy], await ProbeAsync());

        RaftStream Member(int node) => cluster.System(node).GetRaftStream("counter");

        Task<HealthStatus[]> ProbeAsync() =>
            Task.WhenAll(cluster.Running.Select(async n => (await RaftHealth.IsReadyAsync(cluster.System(n), null!, default)).Status));
    }

    [Fact]
    public async Task Grace_of_an_election_must_run_from_the_loss_of_the_leader_and_not_from_a_probe()
    {
        await using VirtualHosts cluster =
            new(2, streams: akka => akka.WithRaftStream<Counter>("counter")) { Timeouts = InProcessCluster.ProductDefaults };
        await cluster.StartAllAsync();
        await cluster.System(1).GetRaftStream<Add, long>("counter").ProposeAsync(new Add(1));
        int leader = (int)(await cluster.System(1).GetRaftStream("counter").GetStatusAsync()).Leader.Value;
        Quarantines.Recorder events = new(cluster.System(3 - leader), typeof(StreamLeaderChanged));

        cluster.MachineOf(leader).Kill();
        await Poll.UntilAsync(() => events.All<StreamLeaderChanged>().Any(change => change.Leader.IsNone));
        await Task.Delay(TimeSpan.FromSeconds(1));

        Assert.Equal(HealthStatus.Unhealthy, (await RaftHealth.IsReadyAsync(cluster.System(3 - leader), null!, default)).Status);
    }
}
