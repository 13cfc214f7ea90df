using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Election;

/// <summary>A stream may name who leads it first (DCF: role LEADER).</summary>
[Trait("Tier", "Quick")]
public sealed class FirstLeaderSpec
{
    private static RaftOptions Named(uint leader) => Options(Voters(1, 2, 3)) with { FirstLeader = Node(leader) };

    [Fact]
    public void The_named_voter_stands_at_once_and_again_until_somebody_leads()
    {
        CoreDriver named = Start(Named(1));
        Assert.Equal(Role.PreCandidate, named.Core.Role);
        named.Elapse(RaftTimer.Vote);
        Assert.Equal(Role.PreCandidate, named.Core.Role);
    }

    [Fact]
    public void The_others_leave_it_three_election_timeouts()
    {
        CoreDriver other = Start(Named(2));
        for (int i = 0; i < 3; i++)
        {
            other.Elapse(RaftTimer.Election);
            Assert.Equal(Role.Follower, other.Core.Role);
        }

        other.Elapse(RaftTimer.Election);
        Assert.Equal(Role.PreCandidate, other.Core.Role);
    }

    [Fact]
    public void A_later_start_begins_like_any_other()
    {
        Assert.Equal(Role.Follower, Start(Named(1), History(1)).Core.Role);
        CoreDriver other = Start(Named(2), History(1));
        other.Elapse(RaftTimer.Election);
        Assert.Equal(Role.PreCandidate, other.Core.Role);
    }

    [Fact]
    public void Where_elections_are_manual_it_stands_at_each_start_until_it_hears_a_leader()
    {
        RaftOptions manual = Named(1) with { ManualElection = true };
        CoreDriver named = Start(manual, History(1));
        Assert.Equal(Role.PreCandidate, named.Core.Role);
        named.Elapse(RaftTimer.Vote);
        Assert.Equal(Role.PreCandidate, named.Core.Role);

        named.Wait(TimeSpan.FromMilliseconds(1));
        named.Receive(2, Heartbeat(2, Id(1, 1)));
        named.Confirm();
        named.Wait(TimeSpan.FromMinutes(1));
        named.Elapse(RaftTimer.Election);
        Assert.Equal(Role.Follower, named.Core.Role);
        Assert.Equal(Role.Follower, Start(manual with { FirstLeader = Node(2) }).Core.Role);
    }

    [Fact]
    public void Where_elections_are_manual_who_led_last_stands_at_later_starts()
    {
        RaftOptions manual = Named(1) with { ManualElection = true };
        RaftEvent[] led = [new TermState(new Term(2), Node(1)), new EntriesAppended(Batch(2, 1))];
        RaftEvent[] followed = [new TermState(new Term(2), Node(2)), new EntriesAppended(Batch(2, 1))];
        Assert.Equal(Role.Follower, Start(manual, followed).Core.Role);
        Assert.Equal(Role.PreCandidate, Start(manual with { FirstLeader = Node(2) }, led).Core.Role);
        Assert.Equal(Role.Follower, Start(manual with { FirstLeader = NodeId.None }, led).Core.Role);
    }
}
