using Akka.Actor;
using Akka.Hosting;
using Akka.Remote;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Certificates that are tied to node IDs and roles.</summary>
public sealed class RightsSpec
{
    private static readonly StreamId Stock = RaftStreamOptions.IdOf(Site.Stream);

    [Fact]
    public async Task Each_role_must_have_its_rights_and_no_others()
    {
        await using Site site = new(3);

        // With two streams, frames travel in bundles.
        ActorSystem[] nodes = await site.NodesAsync(n => n.Tls = Rights(site, $"node{n.NodeId}"), a => a.WithRaftStream<Counter>("second"));
        int follower = ((await Site.LeaderAsync(nodes) + 1) % 3) + 1;
        string node = site.AddressOf(follower);
        ActorSystem web = await site.ClientAsync(node, site.Tls("WEB"));
        ActorSystem ops = await site.ClientAsync(node, site.Tls("ops"));
        ActorSystem app = await site.ClientAsync(node, site.Tls("app"));

        Assert.Equal(1, await Site.AddAsync(web, 1));
        Assert.Equal(2, await Site.AddAsync(app, 1));
        Assert.Equal("hello", await Site.EchoOf(app, nodes[0]).Ask<string>("hello", Site.Long));
        await Poll.UntilAsync(async () => await Operator(ops).TransferLeadershipAsync(new NodeId((uint)follower)) is LeadershipTransferred);
        Assert.False(site.HasLogged("Refused"));

        await DeniedAsync("[WEB] lacks the role operator", Operator(web).EnterReadOnlyModeAsync());
        await DeniedAsync("[app] lacks the role operator", new RaftAdmin(app).GetStatusAsync(node, Site.SystemName, Site.Long));
        await DeniedAsync("[ops] lacks the role client", ActorRegistry.For(ops).Get<Add>().Ask<Total>(new StreamQuery("total"), Site.Long));
        await DeniedAsync("[ops] lacks the role client", Site.AddAsync(ops, 100).WaitAsync(Site.Long / 2));
        Assert.Equal(3, await Site.AddAsync(web, 1));

        IStreamOperator Operator(ActorSystem from) => new RaftAdmin(from).OperatorAt(node, Site.SystemName, Stock);
    }

    [Theory]
    [InlineData("message")]
    [InlineData("stop")]
    [InlineData("deploy")]
    public async Task Client_must_not_use_the_rest_of_Akka_Remote(string attempt)
    {
        await using Site site = new();
        ActorSystem node = await site.NodeAsync(1, n => n.Tls = Rights(site, "node1"));
        Address address = ((ExtendedActorSystem)node).Provider.DefaultAddress;
        ActorSystem web = await site.ClientAsync(site.AddressOf(1), site.Tls("web"));
        switch (attempt)
        {
            case "message":
                Site.EchoOf(web, node).Tell("hello");
                break;
            case "stop":
                web.ActorSelection($"{address}/user/raft").Tell(PoisonPill.Instance);
                break;
            default:
                // Without a parent, which would wait at shutdown for a child that was never created.
                IRemoteActorRefProvider provider = (IRemoteActorRefProvider)((ExtendedActorSystem)web).Provider;
                RemoteActorRef child = (RemoteActorRef)provider.ResolveActorRef($"{address}/remote/child");
                provider.UseActorOnNode(child, Props.Create<Site.Echo>(), Deploy.None, provider.Guardian);
                break;
        }

        await site.LoggedAsync("[web] lacks the role application");
        Assert.Equal(1, await Site.AddAsync(web, 1));
    }

    [Theory]
    [InlineData("node3", "[node3] is not that of node 2")]
    [InlineData("web", "[web] is not that of node 2")]
    [InlineData("unlisted", "[unlisted] has no role")]
    public async Task Node_with_the_wrong_certificate_must_be_refused(string certificate, string expected)
    {
        await using Site site = new(2);
        ActorSystem[] nodes = await site.NodesAsync(n => n.Tls = Rights(site, n.NodeId == 1 ? "node1" : certificate));

        await site.LoggedAsync(expected);

        await Assert.ThrowsAsync<NodeUnreachableException>(
            () => new RaftAdmin(nodes[1]).GetStatusAsync(site.AddressOf(1), Site.SystemName, TimeSpan.FromMilliseconds(300)));
        Assert.All(nodes, n => Assert.Equal(0, RaftStreams.Get(n).Traffic.FramesReceived));
    }

    [Fact]
    public async Task Client_must_not_announce_the_address_of_the_system_that_it_connects_to()
    {
        await using Site site = new();

        // No list of nodes has its address, as on a node whose members are defined in code.
        ActorSystem target = await site.ClientAsync(site.AddressOf(1), Rights(site, "node1"));
        int port = ((ExtendedActorSystem)target).Provider.DefaultAddress.Port!.Value;
        using ForwardedPort forwarded = new(port);
        ActorSystem web = await site.ClientAsync(forwarded.Address, site.Tls("web"), $"akka.remote.dot-netty.tcp.public-port = {port}");
        ActorRegistry.For(web).Get<Add>().Tell(new Add(1));

        await site.LoggedAsync("[web] is not that of a member");
    }

    private static async Task DeniedAsync(string reason, Task request) =>
        Assert.Contains(reason, (await Assert.ThrowsAnyAsync<RaftActorsException>(() => request)).Message, StringComparison.Ordinal);

    private static RaftTlsOptions Rights(Site site, string own)
    {
        RaftTlsOptions tls = site.Tls(own);
        tls.Members = new() { ["1"] = "node1", ["2"] = "node2", ["3"] = "node3" };
        (tls.Clients, tls.Operators, tls.Applications) = (["web"], ["ops"], ["app"]);
        return tls;
    }
}
