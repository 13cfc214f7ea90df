using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Durability;

/// <summary>Whatever would take back a committed entry stops the member for good, and changes nothing.</summary>
[Trait("Tier", "Quick")]
public sealed class CommittedEntriesSpec
{
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    public void Member_must_stop_when_a_leader_has_another_entry_where_one_is_committed(long previous, long first)
    {
        CoreDriver member = Following(1, 3, History(1, 1, 1));
        member.Receive(2, Heartbeat(1, Id(1, 3), commit: 3));
        Assert.Equal(new LogIndex(3), member.Core.CommitIndex);

        member.Receive(3, Append(7, previous == 0 ? EntryId.Zero : Id(1, previous), 1, 5, Batch(7, first)));
        Assert.Equal(Id(1, 3), member.Core.LastEntry);
        Assert.Empty(member.Sent<AppendEntriesReply>());
        Assert.Empty(member.Effects.OfType<Effect.CommittedEntryDisputed>());

        member.Confirm();
        string reason = Assert.Single(member.Effects.OfType<Effect.CommittedEntryDisputed>()).Reason;
        Assert.Contains("member 3, which leads term 7", reason, StringComparison.Ordinal);
        Assert.Contains("Keep the data of both", reason, StringComparison.Ordinal);
        Assert.Empty(member.Step(new RaftInput.Received(Node(2), Heartbeat(8, EntryId.Zero))));
    }

    [Fact]
    public void Member_must_stop_when_a_leader_has_another_term_where_an_entry_is_committed()
    {
        CoreDriver member = Following(1, 3, History(1, 1, 1));
        member.Receive(2, Heartbeat(1, Id(1, 3), commit: 3));
        member.Receive(3, Heartbeat(7, Id(6, 2)));
        member.Confirm();
        Assert.Single(member.Effects.OfType<Effect.CommittedEntryDisputed>());
    }

    [Fact]
    public void Acknowledgement_that_its_member_has_forgotten_must_not_count_any_more()
    {
        CoreDriver leader = LeadingInSync(Options(Voters(1, 2, 3, 4, 5)));
        leader.ProposeDurably("a");
        leader.Acknowledge(2, 2);

        // Member 2 comes back with an old copy of its disk: it refuses the heartbeat that names what it had acknowledged.
        leader.Elapse(RaftTimer.Heartbeat);
        Refuse();
        leader.Elapse(RaftTimer.Heartbeat);
        Refuse();
        leader.Acknowledge(3, 2);
        Assert.Equal(new LogIndex(1), leader.Core.CommitIndex);
        leader.Acknowledge(4, 2);
        Assert.Equal(new LogIndex(2), leader.Core.CommitIndex);

        void Refuse() => leader.Receive(2, new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(2), false, LogIndex.Zero));
    }

    [Fact]
    public void Nobody_must_be_elected_who_lacks_what_a_leader_has_called_committed()
    {
        CoreDriver member = Following(1, 3, History(1));
        member.Receive(2, Heartbeat(1, Id(1, 1), commit: 5, token: 2));
        member.Wait(TimeSpan.FromSeconds(5));
        member.Receive(3, new RequestVote(new Term(2), Id(1, 4), PreVote: false));
        member.Confirm();
        Assert.All(member.Sent<RequestVoteReply>(), reply => Assert.False(reply.Message.Granted));
        member.Elapse(RaftTimer.Election);
        Assert.Equal(Role.Follower, member.Core.Role);

        member.Receive(3, new RequestVote(new Term(3), Id(1, 5), PreVote: false));
        member.Confirm();
        Assert.Contains(member.Sent<RequestVoteReply>(), reply => reply.Message.Granted);
    }

    [Fact]
    public void Member_must_know_after_a_restart_what_was_committed()
    {
        CoreDriver member = Following(1, 3, History(1, 1, 1));
        member.Receive(2, Heartbeat(1, Id(1, 3), commit: 3));
        member.Receive(3, Append(7, EntryId.Zero, 1, 5, Batch(7, 1)));
        member.Confirm();

        CoreDriver again = Start(3, [.. History(1, 1, 1), .. member.Journal]);
        Assert.Equal(new LogIndex(3), again.Core.CommitIndex);
        again.Receive(3, Append(7, EntryId.Zero, 1, 5, Batch(7, 1)));
        again.Confirm();
        Assert.Single(again.Effects.OfType<Effect.CommittedEntryDisputed>());

        // The right leader is followed as always.
        CoreDriver healed = Start(3, [.. History(1, 1, 1), .. member.Journal]);
        healed.Receive(2, Heartbeat(8, Id(1, 3), commit: 3));
        Assert.Equal(Node(2), healed.Core.Leader);
    }
}
