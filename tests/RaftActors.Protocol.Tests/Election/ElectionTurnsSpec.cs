using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Election;

/// <summary>Who stands first, by <see cref="RaftOptions.ElectionOrder"/>.</summary>
[Trait("Tier", "Quick")]
public sealed class ElectionTurnsSpec
{
    private const int Streams = 300;
    private static readonly StreamMembership Three = Voters(1, 2, 3);

    [Fact]
    public void Streams_with_the_same_members_start_with_leaders_on_all_of_them()
    {
        int[] first = new int[4];
        for (ulong stream = 1; stream <= Streams; stream++)
        {
            first[FirstToStand(stream, 1, 2, 3)]++;
        }

        Assert.All(first.Skip(1), leads => Assert.InRange(leads, Streams / 4, Streams / 2));
    }

    [Fact]
    public void The_streams_of_a_lost_leader_spread_over_those_that_are_left()
    {
        int[] next = new int[4];
        for (ulong stream = 1; stream <= Streams; stream++)
        {
            CoreDriver[] left = [Follower(stream, 1), Follower(stream, 2)];
            next[Array.IndexOf(left, left.MinBy(m => m.TimeUntil(RaftTimer.Election))) + 1]++;

            // One stands in the first half of the range, the other one in the second: they do not split the votes.
            Assert.Single(left, m => m.TimeUntil(RaftTimer.Election) < TimeSpan.FromMilliseconds(1500));
        }

        Assert.All(next[1..3], leads => Assert.InRange(leads, Streams / 3, 2 * Streams / 3));
    }

    [Fact]
    public void After_a_lost_election_chance_decides()
    {
        int early = 0;
        for (ulong seed = 1; seed <= Streams; seed++)
        {
            CoreDriver member = Start(OptionsOf(1, 1) with { RandomSeed = seed });
            member.Elapse(RaftTimer.Election);
            member.Receive(2, new RequestVoteReply(Term.Zero, new Term(1), PreVote: true, Granted: false));
            member.Receive(3, new RequestVoteReply(Term.Zero, new Term(1), PreVote: true, Granted: false));
            Assert.Equal(Role.Follower, member.Core.Role);
            early += member.TimeUntil(RaftTimer.Election) < TimeSpan.FromMilliseconds(1500) ? 1 : 0;
        }

        Assert.InRange(early, Streams / 3, 2 * Streams / 3);
    }

    [Fact]
    public void A_log_only_voter_has_no_turn_and_keeps_to_the_range()
    {
        StreamMembership members = Members((1, MemberKind.LogOnly), (2, MemberKind.Voter), (3, MemberKind.Voter));
        for (ulong stream = 1; stream <= Streams; stream++)
        {
            CoreDriver member = Start(Options(members) with { ElectionOrder = stream, RandomSeed = stream });
            Assert.InRange(member.TimeUntil(RaftTimer.Election), member.Core.Options.ElectionTimeoutMin, member.Core.Options.ElectionTimeoutMax);
        }
    }

    private static uint FirstToStand(ulong stream, params uint[] members) =>
        members.MinBy(m => Start(OptionsOf(stream, m)).TimeUntil(RaftTimer.Election));

    // It has heard member 3 lead, and then that the way there is broken.
    private static CoreDriver Follower(ulong stream, uint self)
    {
        CoreDriver member = Start(OptionsOf(stream, self));
        member.Receive(3, Heartbeat(1, EntryId.Zero));
        return member;
    }

    private static RaftOptions OptionsOf(ulong stream, uint self) => Options(Three, self) with { ElectionOrder = stream, RandomSeed = stream };
}
