using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Durability;

/// <summary>A member that runs on an old copy of its disk, and its leader.</summary>
public sealed class OldDiskSpec
{
    private static readonly RaftOptions OneOfThree = Options(Voters(1, 2, 3));

    [Fact]
    public void The_only_voter_must_not_lead_without_what_it_has_forgotten()
    {
        CoreDriver member = Start(Options(Voters(1)) with { Forgotten = Id(1, 3) }, History(1, 1));

        member.Elapse(RaftTimer.Election);
        member.Step(new RaftInput.Campaign());

        Assert.Equal(Role.Follower, member.Core.Role);
        Assert.Empty(member.Journal);
    }

    [Fact]
    public void It_must_not_vote_before_it_has_all_that_a_leader_has_committed()
    {
        CoreDriver member = Start(OneOfThree with { Forgotten = Id(1, 2) }, History(1));
        Assert.False(Grants(member, Id(1, 9)));

        // It may have acknowledged more than the evidence shows.
        member.Receive(2, Append(1, Id(1, 1), commit: 3, token: 1, Batch(1, 2)));
        member.Confirm();
        Assert.False(Grants(member, Id(1, 9)));

        member.Receive(2, Append(1, Id(1, 2), commit: 3, token: 2, Batch(1, 3)));
        member.Confirm();
        Assert.True(Grants(member, Id(1, 9)));
    }

    [Fact]
    public void A_new_leader_must_have_committed_an_entry_before_its_commit_index_is_enough()
    {
        CoreDriver member = Start(OneOfThree with { Forgotten = Id(1, 2) }, History(1));

        member.Receive(2, Append(2, Id(1, 1), commit: 2, token: 1, Batch(1, 2)));
        Assert.True(member.Core.HasForgottenEntries);

        member.Receive(2, Append(2, Id(1, 2), commit: 4, token: 2, Batch(1, 3), Batch(2, 4)));
        Assert.False(member.Core.HasForgottenEntries);
    }

    [Theory]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.LogOnly)]
    public void No_voter_must_help_to_elect_a_log_without_what_is_known_to_be_committed(MemberKind kind)
    {
        RaftOptions options = Options(Members((1, kind), (2, MemberKind.Voter), (3, MemberKind.Voter)));
        CoreDriver member = Start(options with { KnownCommitted = new LogIndex(3) }, History(1));

        for (int timeout = 0; timeout < 20; timeout++)
        {
            member.Elapse(RaftTimer.Election);
            Assert.Equal(Role.Follower, member.Core.Role);
        }

        Assert.False(Grants(member, Id(1, 2)));
        Assert.True(Grants(member, Id(1, 3)));
    }

    [Fact]
    public void An_accepted_loss_must_not_repeat_terms_or_indexes()
    {
        Term epoch = Epochs.Begin(new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero), Term.Zero, LogIndex.Zero);
        CoreDriver member = Start(Options(Voters(1)) with { BeginsEpoch = true, EpochTerm = epoch }, History(1, 1));

        member.Confirm();

        Assert.Equal(new EntryId(epoch, Epochs.IndexOf(epoch)), member.Core.LastEntry);
    }

    [Fact]
    public void A_late_acknowledgement_from_the_former_disk_must_not_count()
    {
        CoreDriver leader = LeadingInSync(Options(Voters(1, 2, 3, 4, 5)));
        leader.ProposeDurably("a");
        ulong token = leader.LastTokenTo(2);
        leader.Acknowledge(2, 2, token);
        RefuseTwice(leader, LogIndex.Zero, default);

        leader.Acknowledge(2, 2, token);
        leader.Acknowledge(3, 2);

        Assert.Equal(1, leader.Core.CommitIndex.Value);
    }

    [Fact]
    public void A_copy_with_a_longer_log_of_an_earlier_term_must_be_overwritten()
    {
        CoreDriver leader = LeadingInSync(OneOfThree, History(1));

        RefuseTwice(leader, new LogIndex(5), Id(1, 1));

        Assert.Single(leader.Effects.OfType<Effect.AcknowledgementForgotten>());
        Assert.Equal(Id(1, 1), Assert.Single(leader.Sent<AppendEntries>()).Message.Previous);
    }

    private static void RefuseTwice(CoreDriver leader, LogIndex last, EntryId conflict)
    {
        for (int refusal = 0; refusal < 2; refusal++)
        {
            leader.Elapse(RaftTimer.Heartbeat);
            leader.Receive(2, new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(2), false, last, conflict));
        }
    }

    private static bool Grants(CoreDriver member, EntryId last)
    {
        member.Wait(TimeSpan.FromSeconds(5));
        member.Receive(3, new RequestVote(member.Core.Term.Next, last, PreVote: true));
        return Assert.Single(member.Sent<RequestVoteReply>()).Message.Granted;
    }
}
