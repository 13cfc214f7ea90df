using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Queries;

[Collection(VirtualTime.Name)]
public sealed class SlowQuerySpec() : SlowQueryCases(EventLoop.Instance.Block)
{
    [Fact]
    public async Task Member_that_falls_silent_during_a_query_must_be_left_after_a_second()
    {
        IActorRef client = await StartWithClientAsync();
        await client.ProposeAsync(new Sell());
        Machine leader = Machine.Of(Cluster.System(await LeaderAsync()));
        Task<int> report = client.QueryAsync(new Report("year"), Minute, ReadConsistency.Stale);
        await DelayAsync(5);
        Assert.Single(Reports.Started);

        leader.IsPartitioned = true;
        await DelayAsync(1.5);

        Assert.Equal(2, Reports.Started.Count);
        Assert.Equal(1, await EndAfterAsync(0, report));
    }

    private protected override HostCluster NewCluster(
        int nodes, Action<IHostApplicationBuilder> services, Action<AkkaConfigurationBuilder>? streams) =>
        new VirtualHosts(nodes, services, streams) { Timeouts = HostCluster.ProductDefaults };
}
