using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Internal.Network;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Remoting;

/// <summary>A peer closes a connection at once, as it does when it refuses a certificate or is stopping.</summary>
[Trait("Tier", "Quick")]
public sealed class ClosedConnectionSpec
{
    [Fact]
    public async Task Handshake_must_count_as_sent_so_that_Akka_Remote_notices_the_end_of_the_connection()
    {
        await using InProcessCluster cluster = new(1);
        TransportAdapter adapter = TransportAdapter.Of(cluster.StartSystem(1, setup: MemberSystem.Setup))!;

        // The association treats all control messages alike.
        Assert.True(new Association(adapter, new ClosedConnection(), new Endpoint("closed", "peer", 1)).Write(ControlPdu.Heartbeat));
        Assert.False(new Association(adapter, new ClosedConnection()).Write(ControlPdu.Heartbeat));
    }

    private sealed class ClosedConnection() : AssociationHandle(Address.AllSystems, Address.AllSystems)
    {
        public override bool Write(ByteString payload) => false;

        [Obsolete("As in the base class.")]
        public override void Disassociate()
        {
        }
    }
}
