using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Clients and operators that cannot be dialled back, and reach one node through a forwarded port.</summary>
public sealed class ReachabilitySpec
{
    private static readonly StreamId Stock = RaftStreamOptions.IdOf(Site.Stream);

    [Fact]
    public async Task Forwarded_port_of_a_follower_must_be_enough_for_commands_queries_and_operators()
    {
        await using Site site = new(3);
        ActorSystem[] nodes = await site.NodesAsync();
        int follower = (await Site.LeaderAsync(nodes) + 1) % 3;
        using ForwardedPort port = new(site.Ports[follower]);
        ActorSystem client = await site.ClientAsync(port.Address, hocon: site.BehindNat());
        RaftAdmin admin = new(client);

        Assert.Equal(2, await Site.AddAsync(client, 2));
        Assert.Equal(new Total(2), await Akka.Hosting.ActorRegistry.For(client).Get<Add>().Ask<Total>(new StreamQuery("total"), Site.Long));
        Assert.Single(await admin.GetStatusAsync(port.Address, Site.SystemName, Site.Long));
        IStreamOperator stream = admin.OperatorAt(port.Address, Site.SystemName, Stock);
        await Poll.UntilAsync(async () => await stream.TransferLeadershipAsync(new NodeId((uint)follower + 1)) is LeadershipTransferred);
        await Assert.ThrowsAsync<NodeUnreachableException>(
            () => admin.GetStatusAsync(site.AddressOf(follower + 1), Site.SystemName, TimeSpan.FromSeconds(1)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_must_be_answered_after_its_connection_was_cut(bool nodeNotices)
    {
        await using Site site = new();
        await site.NodeAsync(1);
        using ForwardedPort port = new(site.Ports[0]);
        ActorSystem client = await site.ClientAsync(port.Address, hocon: site.BehindNat());
        Assert.Equal(1, await Site.AddAsync(client, 1));

        port.Cut(nodeNotices);

        Assert.Equal(2, await Site.AddAsync(client, 1));
    }

    [Fact]
    public async Task Client_must_be_answered_while_the_node_is_dialling_it_back_in_vain()
    {
        await using Site site = new();
        using TcpListener firewall = new(IPAddress.Loopback, 0);
        firewall.Start();
        ActorSystem node = await site.NodeAsync(1, n => (n.Tls, n.Hocon) =
            (site.Tls("node1"), "akka.remote { handshake-timeout = 10 m, dot-netty.tcp.connection-timeout = 10 m }"));
        ActorSystem client = await site.ClientAsync(
            site.AddressOf(1), site.Tls("web"), $"akka.remote.dot-netty.tcp.public-port = {((IPEndPoint)firewall.LocalEndpoint).Port}");

        // As an answer does that is ready only after the client's connection was lost.
        Site.EchoOf(node, client).Tell("late");
        await Poll.UntilAsync(firewall.Pending);

        Assert.Equal(1, await Site.AddAsync(client, 1));
    }

    [Fact]
    public async Task Command_whose_answer_is_lost_must_say_that_it_may_have_been_executed()
    {
        await using Site site = new();
        await site.NodeAsync(1);
        using ForwardedPort port = new(site.Ports[0]);
        TaskCompletionSource answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        port.Drops = bytes => bytes.Contains("outcome", StringComparison.Ordinal) && answered.TrySetResult();
        RaftAdmin admin = new(await site.OutsiderAsync());

        Task command = admin.OperatorAt(port.Address, Site.SystemName, Stock).EnterReadOnlyModeAsync();
        await answered.Task.WaitAsync(Site.Long);
        port.Cut(tellTarget: true);

        NodeUnreachableException lost = await Assert.ThrowsAsync<NodeUnreachableException>(() => command);
        Assert.Contains("may have been executed", lost.Message, StringComparison.Ordinal);
    }
}
