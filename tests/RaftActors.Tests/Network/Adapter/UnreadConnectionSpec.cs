using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Adapter;

[Trait("Tier", "Quick")]
public sealed class UnreadConnectionSpec
{
    [Fact]
    public async Task Connection_that_Akka_Remote_does_not_read_must_be_closed_and_no_other()
    {
        await using InProcessCluster cluster = new(3);

        // This serializer cannot read the probe, and so must not get it.
        const string OwnBinding = """akka.actor.serialization-bindings { "System.Byte[]" = akka-containers }""";
        ActorSystem node = cluster.StartSystem(1, OwnBinding, MemberSystem.Setup);
        (ActorSystem heard, ActorSystem unheard) = (cluster.StartSystem(2), cluster.StartSystem(3));
        TransportAdapter adapter = TransportAdapter.Of(node)!;
        await heard.ActorSelection($"{Handshake.AddressOf(node)}/user").ResolveOne(Poll.Limit);
        Association read = Assert.Single(adapter.Associations.With(Endpoint.Of(Handshake.AddressOf(heard))));
        adapter.Associations.RecordSystemMessage(read.Origin!);

        FakeConnection connection = new(isOpen: true);
        Association unread = new(adapter, connection);
        unread.ReadHandlerSource.SetResult(connection);
        await connection.ReadHandlerSource.Task;
        unread.Notify(new InboundPayload(ByteString.CopyFrom(Handshake.PduOf(unheard))));
        adapter.Associations.RecordSystemMessage(unread.Origin!);
        unread.Notify(new InboundPayload(new WireEnvelope { Recipient = "/user/a"u8, Message = WireMessage.OfBytes([1]) }.ToPdu()));

        // That is due after three seconds.
        await Poll.UntilAsync(() => unread.IsClosed, TimeSpan.FromSeconds(30));
        Assert.False(read.IsClosed);
    }
}
