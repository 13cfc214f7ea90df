using RaftActors.Internal.Network.Adapter;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Adapter;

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
        Assert.True(new Association(adapter, new FakeConnection(isOpen: false), new Endpoint("closed", "peer", 1)).Write(ControlPdu.Heartbeat));
        Assert.False(new Association(adapter, new FakeConnection(isOpen: false)).Write(ControlPdu.Heartbeat));
    }
}
