using Akka.Actor;
using Akka.Event;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>A member whose peers cannot reach it says so when its stream starts, instead of waiting for a leader in silence.</summary>
[Trait("Tier", "Quick")]
public sealed class OwnAddressSpec
{
    [Theory]
    [InlineData("localhost", true)]
    [InlineData("127.0.0.1", false)]
    public async Task Another_spelling_of_its_own_address_must_be_told_with_both(string host, bool told)
    {
        await using InProcessCluster cluster = new(2);
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast);
        string listed = $"{host}:{cluster.Port(1)}";
        await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, listed), cluster.Voter(2)],
            StateMachine = () => new ChainedHashStateMachine(),
        });

        // Warnings come in the order in which they were written.
        system.EventStream.Publish(new Warning("test", GetType(), "the last warning"));
        await cluster.WarnedAsync("the last warning");
        string both = $"node 1 is {listed} in the member list, but this node listens as {cluster.Address(1)}";
        Assert.Equal(told, cluster.Log.OfType<Warning>().Any(w => $"{w.Message}".Contains(both, StringComparison.Ordinal)));
    }
}
