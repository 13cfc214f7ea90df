using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Remoting;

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
        await abandoned.GetStream().WriteAsync(HandshakeOf(peer), late.Token);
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

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static byte[] HandshakeOf(ActorSystem system)
    {
        Address address = AddressOf(system);
        byte[] port = new Google.Protobuf.WellKnownTypes.Int32Value { Value = address.Port!.Value }.ToByteArray()[1..];
        byte[] origin = [.. Text(0x0A, address.System), .. Text(0x12, address.Host!), 0x18, .. port, .. Text(0x22, "tcp")];
        byte[] info = [.. Field(0x0A, origin), 0x11, .. BitConverter.GetBytes((long)AddressUidExtension.Uid(system))];
        byte[] pdu = Field(0x12, [0x08, 1, .. Field(0x12, info)]);
        return [.. BitConverter.GetBytes(pdu.Length), .. pdu];

        static byte[] Text(byte tag, string text) => Field(tag, Encoding.UTF8.GetBytes(text));
        static byte[] Field(byte tag, byte[] content) => [tag, (byte)content.Length, .. content];
    }
}
