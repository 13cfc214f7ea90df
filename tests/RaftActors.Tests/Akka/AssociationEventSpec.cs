using Akka.Actor;
using Akka.Remote;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.AkkaAssumptions;

/// <summary>The connection to a peer is known from events that Akka.Remote publishes; their order and their address are not documented.</summary>
[Trait("Tier", "Quick")]
public sealed class AssociationEventSpec
{
    [Fact]
    public async Task Connection_must_be_reported_with_the_address_of_the_peer_when_it_opens_and_when_it_is_lost()
    {
        await using InProcessCluster cluster = new(2);
        ActorSystem node = cluster.StartSystem(1);
        Address address = ((ExtendedActorSystem)cluster.StartSystem(2)).Provider.DefaultAddress;
        TestProbe events = new(node, new XunitAssertions());
        node.EventStream.Subscribe(events, typeof(AssociationEvent));

        node.ActorSelection($"{address}/user/nobody").Tell(new Identify(1), events);
        Assert.Equal(address, (await events.FishForMessageAsync<AssociatedEvent>(_ => true, Poll.Limit)).RemoteAddress);

        await cluster.StopAsync(2);
        Assert.Equal(address, (await events.FishForMessageAsync<DisassociatedEvent>(_ => true, Poll.Limit)).RemoteAddress);
    }
}
