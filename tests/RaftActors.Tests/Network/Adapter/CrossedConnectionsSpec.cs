using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Remoting;
using RaftActors.Tests.Network.Remoting;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Network.Adapter.Handshake;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>The race that <see cref="ReturningNodeSpec"/> hits by chance, brought about on purpose.</summary>
[Trait("Tier", "Quick")]
public sealed class CrossedConnectionsSpec
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Connection_that_the_peer_has_given_up_must_not_leave_a_node_deaf(bool nodeDials, bool staysOpen)
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(60));
        const string ShortGate = "akka.remote.retry-gate-closed-for = 50 ms";
        await using InProcessCluster cluster = new(2);
        ActorSystem node = cluster.StartSystem(1, ShortGate, MemberSystem.Setup);
        ActorSystem peer = cluster.StartSystem(2, ShortGate, MemberSystem.Setup);
        ActorSelection guardian = (nodeDials ? node : peer).ActorSelection($"{AddressOf(nodeDials ? peer : node)}/user");
        await guardian.ResolveOne(TimeSpan.FromSeconds(60));
        using Inbox events = Inbox.Create(node);
        node.EventStream.Subscribe(events.Receiver, typeof(AssociatedEvent));

        using TcpClient abandoned = new();
        await abandoned.ConnectAsync(IPAddress.Loopback, AddressOf(node).Port!.Value, late.Token);
        await abandoned.GetStream().WriteAsync(FrameOf(peer), late.Token);
        Assert.NotEqual(0, await abandoned.GetStream().ReadAsync(new byte[1024], late.Token));
        if (nodeDials)
        {
            // Akka.Remote has stopped reading the good connection.
            Assert.IsType<AssociatedEvent>(await events.ReceiveAsync(TimeSpan.FromSeconds(60)));
        }

        if (!staysOpen)
        {
            abandoned.Close();
        }

        await Poll.RetryAsync(() => guardian.ResolveOne(TimeSpan.FromMilliseconds(300)), e => e is ActorNotFoundException);
    }
}
