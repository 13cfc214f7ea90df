using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Configuration;

/// <summary>A member whose peers cannot reach it says so when its stream starts, instead of waiting for a leader in silence.</summary>
public sealed class OwnAddressSpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly int Port = FreePort.Next();

    public OwnAddressSpec()
        : base(TestConfig.Remoting(Port).WithFallback(TestConfig.Fast), "own-address")
    {
    }

    [Theory]
    [InlineData("localhost", true)]
    [InlineData("127.0.0.1", false)]
    public async Task Another_spelling_of_its_own_address_must_be_told_with_both(string host, bool told)
    {
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));
        await RaftStreams.Get(Sys).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, $"{host}:{Port}"), new Member(new NodeId(2), MemberKind.Voter, $"127.0.0.1:{FreePort.Next()}")],
            StateMachine = () => new ChainedHashStateMachine(),
        });

        // Warnings come in the order in which they were written.
        Sys.EventStream.Publish(new Warning("test", typeof(OwnAddressSpec), "end"));
        List<string> warnings = [];
        while (warnings is not [.., "end"])
        {
            warnings.Add((await ExpectMsgAsync<Warning>()).Message.ToString()!);
        }

        string both = $"node 1 is {host}:{Port} in the member list, but this node listens as 127.0.0.1:{Port}";
        Assert.Equal(told, warnings.Exists(w => w.Contains(both, StringComparison.Ordinal)));
    }
}
