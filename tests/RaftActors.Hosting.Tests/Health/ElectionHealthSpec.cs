using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Health;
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
            await Task.Delay(TimeSpan.FromMilliseconds(1), Poll.Time);
        }

        Assert.Equal([HealthStatus.Degraded, HealthStatus.Healthy], seen.Order());

        await cluster.StopAsync(2, 3);
        await Task.Delay(TimeSpan.FromSeconds(6), Poll.Time);
        Assert.Equal([HealthStatus.Unhealthy], await ProbeAsync());

        RaftStream Member(int node) => cluster.System(node).GetRaftStream("counter");

        Task<HealthStatus[]> ProbeAsync() =>
            Task.WhenAll(cluster.Running.Select(async n => (await RaftHealth.IsReadyAsync(cluster.System(n), null!, default)).Status));
    }
}
