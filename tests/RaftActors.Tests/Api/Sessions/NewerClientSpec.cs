using System.Text;
using Akka.Actor;
using Akka.Actor.Dsl;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Sessions;

/// <summary>A client of the next build, on a node without a replica, while every member still runs the previous one.</summary>
[Trait("Tier", "Quick")]
public sealed class NewerClientSpec
{
    private static readonly Schema Finalized = new(0, Schema.NoState, [new("Shop", "Takings", 0, [], [("Times", "Int32")])]);

    [Fact]
    public async Task Client_must_use_the_old_names_and_be_refused_what_has_none()
    {
        await using InProcessCluster cluster = new(1);
        StreamId id = TestConfig.NewStream();
        ActorSystem node = cluster.StartSystem(1, TestConfig.Fast);
        ActorSystem elsewhere = cluster.StartSystem(cluster.NewOutsider(), TestConfig.Fast);
        await cluster.StartStreamAsync(1, id, TypedStreams.StateMachineOf(node, () => new Old.Till()));
        IActorRef client = elsewhere.ActorOf(StreamClient.Props<New.ITillCommand>(
            elsewhere, new() { Stream = id, Members = [cluster.Address(1)], Timeout = TimeSpan.FromSeconds(60) }));

        Assert.Equal(5, await client.Ask<long>(new New.Ring(5)));
        Assert.Equal(7, await client.Ask<long>(new IdempotentCommand("k", new New.Ring(2))));
        Assert.Equal(7, await client.Ask<long>(new IdempotentCommand("k", new New.Ring(2))));
        foreach (New.ITillCommand command in new New.ITillCommand[] { new New.Ring(1, Tip: 1), new New.Empty() })
        {
            ProposalFailedException refused = await Assert.ThrowsAsync<ProposalFailedException>(() => client.Ask<long>(command));
            Assert.Equal(RefusalCode.VersionNotEffective, Assert.IsType<ProposalRefused>(refused.Answer).Code);
        }

        Assert.Equal(8, await client.Ask<long>(new New.Ring(1)));
    }

    // A stand-in, because a query may be of any type: a real member in this process would find the new one.
    [Fact]
    public async Task Query_must_be_asked_again_with_the_names_that_the_member_tells()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast);
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(
            raft => raft.OnPreStart = context =>
            {
                context.ActorOf(stream => stream.Receive<Query>((query, self) => self.Sender.Tell(Answer(query.Request))), "stream-1");
                context.ActorOf(a => a.Receive<RequestBatch>((batch, self) => self.Sender.Tell(AnswerAll(batch))), RequestBatch.Recipient);
                context.ActorOf(Props.Empty, RequestBatch.Extensions);
                started.SetResult();
            },
            "raft");
        await started.Task;
        IActorRef client = system.ActorOf(
            StreamClient.Props<New.ITillCommand>(system, new() { Stream = new StreamId(1), Members = [cluster.Address(1)] }));

        Assert.Equal(70, await client.Ask<long>(new StreamQuery(new New.TakingsInCents(10))));
        await Assert.ThrowsAsync<QueryFailedException>(() => client.Ask<long>(new StreamQuery(new New.TakingsInCents(10, true))));
    }

    private static AnswerBatch AnswerAll(RequestBatch batch)
    {
        List<BatchedRequest> requests = [];
        Assert.True(batch.TryRead(requests, out long first, out _));
        return AnswerBatch.Of([.. requests.Select((request, i) => new BatchedAnswer(first + i, Answer(request.Data)))]);
    }

    private static ReadAnswer Answer(ReadOnlyMemory<byte> query) => query.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span)
        ? new ReadCompleted(Finalized.Encode().AsMemory(), new(2))
        : Encoding.UTF8.GetString(query.Span[1..]) == """Shop/Takings {"Times":10}"""
            ? new ReadCompleted(Values.Codecs.Stored("Int64 70"), new(2))
            : new ReadFailed("the query failed", NodeId.None, CanRetry: false);

    private static class Old
    {
        public interface ITillCommand;

        public sealed record Take(long Amount) : ITillCommand, ICommand<long>;

        public sealed class Till : IStateMachine<ITillCommand>, IApply<Take, long>
        {
            private long _sum;

            public long Apply(Take command) => _sum += command.Amount;
        }
    }

    private static class New
    {
        public interface ITillCommand;

        [FormerName("Take")]
        public sealed record Ring([FormerName("Amount")] long Cents, long Tip = 0) : ITillCommand, ICommand<long>;

        public sealed record Empty : ITillCommand, ICommand<long>;

        [FormerName("Takings")]
        public sealed record TakingsInCents([FormerName("Times")] int Factor, bool WithTips = false) : IQuery<long>;
    }
}
