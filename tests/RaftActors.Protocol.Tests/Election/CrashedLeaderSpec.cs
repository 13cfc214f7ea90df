using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Election;

/// <summary>What a follower does when its leader, member 2, seems to have crashed.</summary>
[Trait("Tier", "Quick")]
public sealed class CrashedLeaderSpec
{
    private static readonly RaftOptions Three = Options(Voters(1, 2, 3)) with { ElectionOrder = 1 };

    [Theory]
    [InlineData(5, 0, true)]
    [InlineData(0, 5, false)]
    public void The_highest_remaining_priority_campaigns_at_once(int own, int other, bool isFirst)
    {
        int[] priorities = [own, 9, other];
        StreamMembership members = new([.. Three.Membership.Members.Select((m, i) => m with { Priority = priorities[i] })]);

        CoreDriver follower = AfterCrash(Three with { Membership = members });

        Assert.Equal(isFirst ? Role.PreCandidate : Role.Follower, follower.Core.Role);
        TimeSpan crashed = follower.Now;
        UntilItCampaigns(follower);
        Assert.InRange(follower.Now - crashed, TimeSpan.Zero, 2 * Three.HeartbeatInterval);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_backlog_delays_the_campaign_until_it_is_applied_or_the_others_have_tried(bool isApplied)
    {
        CoreDriver follower = Start(Three with { ElectionOrder = 0 });
        follower.Receive(2, Append(1, EntryId.Zero, 1, 5, Batch(1, 1, "slow to apply")));
        follower.Confirm();
        TimeSpan crashed = follower.Now;
        follower.Step(new RaftInput.PeerUnreachable(Node(2)) { IsDown = true });
        Assert.Equal(Role.Follower, follower.Core.Role);
        follower.Step(new RaftInput.Applied(new LogIndex(isApplied ? 1 : 0)));

        UntilItCampaigns(follower);

        Assert.InRange((follower.Now - crashed).TotalMilliseconds, isApplied ? 0 : 200, isApplied ? 20 : 300);
    }

    [Fact]
    public void Refused_pre_votes_are_repeated_a_few_times_without_a_new_term()
    {
        CoreDriver follower = AfterCrash(Three);
        UntilItCampaigns(follower);
        int rounds = 0;
        for (TimeSpan end = follower.Now + Three.ElectionTimeoutMax; follower.Now < end; rounds++)
        {
            follower.Receive(3, new RequestVoteReply(new Term(1), new Term(2), PreVote: true, Granted: false));
            follower.Elapse(RaftTimer.Vote);
            Assert.True(follower.Only<Effect.BeginVoteRound>().Request.PreVote);
        }

        follower.Receive(3, new RequestVoteReply(new Term(1), new Term(2), PreVote: true, Granted: false));
        Assert.InRange(rounds, 4, 15);
        Assert.InRange(follower.TimeUntil(RaftTimer.Vote), Three.ElectionTimeoutMin, Three.ElectionTimeoutMax);
        Assert.Equal(new Term(1), follower.Core.Term);
    }

    [Fact]
    public void A_leader_that_is_heard_again_has_a_whole_timeout()
    {
        CoreDriver follower = AfterCrash(Options(Voters(1, 2, 3)) with { LeaseReads = true });
        follower.Wait(Three.ElectionTimeoutMin / 2);
        follower.Receive(2, Heartbeat(1, EntryId.Zero));
        TimeSpan heard = follower.Now;

        UntilItCampaigns(follower);

        Assert.InRange(follower.Now - heard, Three.ElectionTimeoutMin, Three.ElectionTimeoutMax);
    }

    [Fact]
    public void A_log_only_voter_campaigns_at_once_in_place_of_one_with_a_shorter_log()
    {
        StreamMembership members = Members((1, MemberKind.LogOnly), (2, MemberKind.Voter), (3, MemberKind.Voter));
        CoreDriver witness = AfterCrash(Three with { Membership = members }, History(1));
        Assert.Equal(Role.Follower, witness.Core.Role);

        witness.Receive(3, new RequestVote(new Term(2), EntryId.Zero, PreVote: true));

        Assert.Equal(Role.PreCandidate, witness.Core.Role);
    }

    private static CoreDriver AfterCrash(RaftOptions options, params RaftEvent[] journal)
    {
        CoreDriver follower = Start(options, journal);
        follower.Receive(2, Heartbeat(1, EntryId.Zero));
        follower.Confirm();
        follower.Step(new RaftInput.PeerUnreachable(Node(2)) { IsDown = true });
        return follower;
    }

    private static void UntilItCampaigns(CoreDriver follower)
    {
        for (int i = 0; i < 20 && follower.Core.Role == Role.Follower; i++)
        {
            follower.Elapse(RaftTimer.Election);
        }

        Assert.Equal(Role.PreCandidate, follower.Core.Role);
    }
}
