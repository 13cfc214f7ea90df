using Akka.Actor;
using Akka.Actor.Dsl;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Values;

/// <summary>A new stream client talks to a stand-in for a node of release 0.2.0, which echoes what it can read.</summary>
[Trait("Tier", "Quick")]
public sealed class OldMemberSpec
{
    [Fact]
    public async Task Stream_client_must_send_only_what_an_old_node_reads_unchanged()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast);
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(
            raft => raft.OnPreStart = context =>
            {
                context.ActorOf(stream => stream.ReceiveAny((message, self) => self.Sender.Tell(Answer(message))), "stream-1");
                started.SetResult();
            },
            "raft");
        await started.Task;
        IActorRef client = system.ActorOf(
            StreamClient.Props<object>(system, new() { Stream = new StreamId(1), Members = [cluster.Address(1)] }));

        Assert.Equal(new Box<int>(1), await client.Ask<object>(new Box<int>(1)));
        Assert.Equal(new Box<int>(2), await client.Ask<object>(new StreamQuery(new Box<int>(2))));
        ProposalFailedException refused = await Assert.ThrowsAsync<ProposalFailedException>(() => client.Ask<object>(new Identified()));
        Assert.True(refused.IsCertainlyNotApplied);
        Assert.Contains("would change this Identified", refused.Message);
        refused = await Assert.ThrowsAsync<ProposalFailedException>(() => client.Ask<object>(new IdempotentCommand("k", new Box<int>(3))));
        Assert.Equal(RefusalCode.VersionNotEffective, Assert.IsType<ProposalRefused>(refused.Answer).Code);
    }

    private static object Answer(object message) => message switch
    {
        OpenSession => new ProposalCommitted(new(1), new(1), SessionGrant.Encode(new SessionLimits(TimeSpan.FromMinutes(1), 10, 10, 999))),
        Propose { Data.Span: [1, ..] } propose => new ProposalCommitted(new(2), new(1), propose.Data),
        Query { Request.Span: [1, ..] } query => new ReadCompleted(query.Request, new(2)),
        Query => new ReadFailed("the query failed, in whatever words", NodeId.None, CanRetry: false),
        _ => new ProposalRefused(RefusalCode.Invalid, "this would have stopped the node"),
    };
}
