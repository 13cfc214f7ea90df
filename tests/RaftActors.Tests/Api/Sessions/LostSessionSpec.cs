using Akka.Actor;
using RaftActors.TestKit;
using RaftActors.Tests.Api.Streams;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Sessions;

/// <summary>
/// A <see cref="StreamClient"/> whose session the stream has dropped. The result depends on whether each attempt is answered in time, so
/// these tests run in virtual time.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class LostSessionSpec : IDisposable
{
    private readonly LocalCluster _cluster = new(3, () => new Accounts(), (ulong)TestSeed.Or(1));
    private readonly NodeId _leader;
    private readonly NodeId _follower;
    private readonly IActorRef _bank;

    public LostSessionSpec()
    {
        _leader = _cluster.WaitForLeader();
        _follower = _cluster.Members.First(member => member != _leader);
        using LocalCluster.Entered entered = _cluster.Enter();
        ActorSystem system = _cluster.MemberOf(_follower).Run!.System!;
        StreamClientOptions options = new() { Stream = LocalCluster.Stream, Members = [_cluster.AsMember(_follower).Address] };
        _bank = system.ActorOf(StreamClient.Props<IAccountCommand>(system, options));
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Session_that_is_gone_must_be_replaced_unseen()
    {
        Assert.Equal(5L, Ask(_bank, new Deposit("anna", 5)));

        CloseTheSession();

        Assert.Equal(6L, Ask(_bank, new Deposit("anna", 1)));
    }

    [Fact]
    public void Command_whose_answer_was_lost_must_not_be_repeated_in_a_new_session()
    {
        Assert.Equal(5L, Ask(_bank, new Deposit("anna", 5)));
        _cluster.CutOneWay(_leader, _follower);
        Mailbox depositor = Send(_bank, new Deposit("anna", 1));
        _cluster.RunUntil(() => _cluster.TypedStateMachine<Accounts>(_leader).Query(new BalanceOf("anna")) is 6L);

        CloseTheSession();
        _cluster.HealNetwork();

        Exception failure = Assert.IsType<Status.Failure>(AnswerTo(depositor)).Cause;
        Assert.IsType<OutcomeUnknown>(Assert.IsType<ProposalFailedException>(failure).Answer);
        Assert.Equal(7L, Ask(_bank, new Deposit("anna", 1)));
    }

    // A session is named by the entry that opened it, and there are few entries.
    private void CloseTheSession()
    {
        IActorRef leader = _cluster.MemberOf(_leader).Stream!.Ref;
        int last = (int)_cluster.Status(_leader).AppliedIndex.Value;
        object[] answers = [.. Enumerable.Range(1, last).Select(session => Ask(leader, new CloseSession((ulong)session)))];
        Assert.Single(answers.OfType<ProposalCommitted>());
    }

    private object Ask(IActorRef recipient, object message) => AnswerTo(Send(recipient, message));

    private Mailbox Send(IActorRef recipient, object message)
    {
        using LocalCluster.Entered entered = _cluster.Enter();
        Mailbox sender = new("sender");
        recipient.Tell(message, sender);
        return sender;
    }

    private object AnswerTo(Mailbox sender)
    {
        _cluster.RunUntil(() => sender.Messages.Count > 0);
        Assert.Equal(0, _cluster.ForeignWork);
        return sender.Messages[0];
    }
}
