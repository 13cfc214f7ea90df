using Akka.Actor;
using RaftActors.Coordination;
using static RaftActors.Hosting.Tests.Network.Quarantines;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Quarantines on real connections, with certificates and roles.</summary>
public sealed class QuarantineOverTlsSpec
{
    [Fact]
    public async Task Members_clients_and_locks_must_continue_with_the_rights_that_they_had()
    {
        await using Site site = new(2);
        ActorSystem[] nodes = await site.NodesAsync(node => node.Tls = Rights($"node{node.NodeId}"), akka => akka.WithRaftLease());
        await Site.LeaderAsync(nodes);
        ActorSystem web = await site.ClientAsync(site.AddressOf(1), site.Tls("web"));
        ActorSystem app = await site.OutsiderAsync(
            more: akka => akka.WithRaftLease(lease => (lease.Voters, lease.Tls) = ([site.AddressOf(1)], site.Tls("app"))));
        Assert.Equal(1, await Site.AddAsync(web, 1));
        await using RaftLock before = await RaftLocks.Get(app).AcquireAsync("before");
        (IActorRef ofSecond, IActorRef ofFirst) = (await ConnectAsync(nodes[0], nodes[1]), await ConnectAsync(app, nodes[0]));

        await Task.WhenAll(ImposeAsync(nodes[0], nodes[1]), ImposeAsync(nodes[0], web), ImposeAsync(app, nodes[0]));

        Assert.Equal(2, await Site.AddAsync(web, 1));
        await using RaftLock after = await RaftLocks.Get(app).AcquireAsync("after");
        Assert.True(before.IsHeld);
        await AssertCutAsync(nodes[0], nodes[1], ofSecond);
        await AssertCutAsync(app, nodes[0], ofFirst);
        RaftActorsException denied = await Assert.ThrowsAnyAsync<RaftActorsException>(
            () => new RaftAdmin(web).GetStatusAsync(site.AddressOf(1), Site.SystemName, Site.Long));
        Assert.Contains("lacks the role operator", denied.Message, StringComparison.Ordinal);

        RaftTlsOptions Rights(string own)
        {
            RaftTlsOptions tls = site.Tls(own);
            (tls.Members, tls.Clients, tls.Applications) = (new() { ["1"] = "node1", ["2"] = "node2" }, ["web"], ["app"]);
            return tls;
        }
    }
}
