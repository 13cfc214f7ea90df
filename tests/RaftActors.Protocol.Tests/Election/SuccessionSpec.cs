using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Election;

/// <summary>Only a member that can serve gets leadership.</summary>
[Trait("Tier", "Quick")]
public sealed class SuccessionSpec
{
    private static readonly RaftOptions Three = Options(Voters(1, 2, 3));

    [Fact]
    public void An_operator_cannot_transfer_to_a_member_whose_state_machine_has_stopped()
    {
        CoreDriver leader = LeadingInSync(Three);
        Reply(leader, 2, applied: 1, Fitness.Stopped);
        leader.Step(new RaftInput.TransferLeadership(7, Node(2), Three.ElectionTimeoutMax));
        Assert.Equal(TransferOutcome.NoTarget, leader.Only<Effect.TransferEnded>().Outcome);
    }

    [Fact]
    public void A_leader_keeps_serving_while_its_target_replays_the_log()
    {
        CoreDriver leader = LeadingWithReplayingPeer(Three);
        leader.Step(new RaftInput.TransferLeadership(7, Node(2), Three.ElectionTimeoutMax));
        Assert.Empty(leader.Sent<TimeoutNow>());
        leader.ProposeDurably("meanwhile");
        Assert.Equal(2, leader.Core.LastEntry.Index.Value);
        Reply(leader, 2, applied: 0);
        Assert.Empty(leader.Sent<TimeoutNow>());

        Reply(leader, 2, applied: 2);
        leader.SentOne<TimeoutNow>(2);
    }

    [Fact]
    public void A_shutdown_prefers_the_voter_that_has_applied_the_log()
    {
        CoreDriver leader = LeadingWithReplayingPeer(Three);
        leader.Step(new RaftInput.TransferLeadership(0, NodeId.None, Three.ElectionTimeoutMin));
        leader.SentOne<TimeoutNow>(3);
    }

    [Fact]
    public void A_shutdown_chooses_again_when_its_target_turns_out_to_have_stopped()
    {
        CoreDriver leader = LeadingWithReplayingPeer(Three);
        leader.Step(new RaftInput.TransferLeadership(0, NodeId.None, Three.ElectionTimeoutMin));
        Reply(leader, 3, applied: 1, Fitness.Stopped);
        leader.SentOne<TimeoutNow>(2);
    }

    [Theory]
    [InlineData(0, Fitness.Fit, false)]
    [InlineData(1, Fitness.Stopped, false)]
    [InlineData(1, Fitness.Impaired, false)]
    [InlineData(1, Fitness.Fit, true)]
    internal void A_higher_priority_counts_only_for_a_fit_member(long applied, Fitness fitness, bool takesOver)
    {
        StreamMembership members = new([.. Voters(1, 2, 3).Members.Select(m => m with { Priority = m.Id == Node(2) ? 5 : 0 })]);
        RaftOptions options = Options(members) with { PrioritySwitchAfter = TimeSpan.FromSeconds(1), FirstLeader = Node(1) };
        CoreDriver leader = LeadingWithReplayingPeer(options);
        bool wasAsked = false;
        for (TimeSpan end = leader.Now + TimeSpan.FromSeconds(2); leader.Now < end;)
        {
            leader.Elapse(RaftTimer.Heartbeat);
            wasAsked |= leader.Sent<TimeoutNow>().Count > 0;
            Reply(leader, 2, applied, fitness);
        }

        Assert.Equal(takesOver, wasAsked);
    }

    [Fact]
    public void The_target_campaigns_only_when_the_open_entries_are_committed()
    {
        CoreDriver leader = LeadingInSync(Three);
        leader.Propose("open");
        leader.Step(new RaftInput.TransferLeadership(7, Node(2), Three.ElectionTimeoutMax));
        Reply(leader, 2, applied: 1);
        Assert.Empty(leader.Sent<TimeoutNow>());

        leader.Confirm();
        Assert.Equal(2, leader.Core.CommitIndex.Value);
        leader.SentOne<TimeoutNow>(2);
    }

    [Fact]
    public void A_stopped_leader_leads_until_a_healthy_voter_has_its_log()
    {
        CoreDriver leader = Leading(Three);
        Reply(leader, 2, applied: 1, Fitness.Stopped);
        leader.Step(new RaftInput.StateMachineFailed());
        leader.Elapse(RaftTimer.Heartbeat);
        Assert.Empty(leader.Sent<TimeoutNow>());
        Assert.Equal(Role.Leader, leader.Core.Role);

        Reply(leader, 3, applied: 0);
        leader.SentOne<TimeoutNow>(3);
    }

    [Fact]
    public void A_stopped_follower_campaigns_neither_at_its_timeout_nor_for_a_full_voter()
    {
        CoreDriver follower = Following();
        follower.Step(new RaftInput.StateMachineFailed());
        follower.Receive(2, new TimeoutNow(new Term(1)));
        follower.Elapse(RaftTimer.Election);
        Assert.Equal(Role.Follower, follower.Core.Role);
    }

    [Fact]
    public void A_follower_that_is_still_replaying_lets_the_others_campaign_first()
    {
        CoreDriver follower = Following();
        follower.Receive(2, Append(1, EntryId.Zero, 1, 5, Batch(1, 1, "slow to apply")));
        follower.Confirm();
        follower.Elapse(RaftTimer.Election);
        Assert.Equal(Role.Follower, follower.Core.Role);
        follower.Elapse(RaftTimer.Election);
        Assert.Equal(Role.PreCandidate, follower.Core.Role);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_leader_is_replaceable_when_the_others_are_a_quorum(uint voters, bool isReplaceable)
    {
        RaftOptions options = Options(Voters([.. Enumerable.Range(1, (int)voters).Select(id => (uint)id)]));
        CoreDriver leader = voters == 1 ? Start(options) : LeadingInSync(options);
        leader.Confirm();
        Assert.Equal((Role.Leader, isReplaceable), (leader.Core.Role, leader.Core.IsReplaceable));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(5, 15)]
    [InlineData(100, 30)]
    public void A_leader_that_is_behind_gets_more_time_after_an_entry_that_took_every_member_long(int took, int patience)
    {
        CoreDriver leader = LeadingWithReplayingPeer(Three);
        leader.ProposeDurably("long");
        Assert.Null(TimeoutsUntilTransfer(leader, applied: 1, limit: took));

        Assert.InRange(TimeoutsUntilTransfer(leader, applied: 2, limit: 40)!.Value, patience - 1, patience + 0.5);
    }

    [Theory]
    [InlineData(1, 29)]
    [InlineData(40, 2)]
    public void The_time_after_a_long_entry_also_covers_the_next_ones_until_it_is_over(int pause, int patience)
    {
        CoreDriver leader = LeadingWithReplayingPeer(Three);
        leader.ProposeDurably("long");
        Assert.Null(TimeoutsUntilTransfer(leader, applied: 1, limit: 10));
        leader.Step(new RaftInput.Applied(new LogIndex(2)));
        Assert.Null(TimeoutsUntilTransfer(leader, applied: 2, limit: pause));

        leader.ProposeDurably("short");

        Assert.InRange(TimeoutsUntilTransfer(leader, applied: 3, limit: 40)!.Value, patience - 1, patience + 0.5);
    }

    /// <summary>Both followers store the log and have applied so much. Null if the leader stays for that many election timeouts.</summary>
    private static double? TimeoutsUntilTransfer(CoreDriver leader, long applied, int limit)
    {
        for (TimeSpan start = leader.Now; leader.Now < start + (limit * Three.ElectionTimeoutMax);)
        {
            Reply(leader, 2, applied);
            Reply(leader, 3, applied);
            leader.Elapse(RaftTimer.Heartbeat);
            if (leader.Sent<TimeoutNow>().Count > 0)
            {
                return (leader.Now - start) / Three.ElectionTimeoutMax;
            }
        }

        return null;
    }

    /// <summary>Members 1 and 3 have applied the log. Member 2 has it on disk, and has applied nothing.</summary>
    private static CoreDriver LeadingWithReplayingPeer(RaftOptions options)
    {
        CoreDriver leader = LeadingInSync(options);
        leader.Step(new RaftInput.Applied(new LogIndex(1)));
        for (int heartbeat = 0; heartbeat < 3; heartbeat++)
        {
            leader.Elapse(RaftTimer.Heartbeat);
            Reply(leader, 3, applied: 1);
            Reply(leader, 2, applied: 0);
        }

        return leader;
    }

    private static void Reply(CoreDriver leader, uint from, long applied, Fitness fitness = Fitness.Fit) => leader.Receive(
        from,
        new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(from), true, leader.Core.LastEntry.Index)
        {
            Applied = new LogIndex(applied),
            Fitness = fitness,
        });
}
