using Akka.Configuration;
using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>Streams in which nothing happens: what they cost, what wakes them, and who notices that somebody is gone.</summary>
[Trait("Tier", "Quick")]
public sealed class QuiescenceSpec
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(20);

    /// <summary>A node is silent for the shortest election timeout, and one of the others stands within the rest of the longest.</summary>
    private static readonly TimeSpan Failover = TimeSpan.FromSeconds(4);

    [Fact]
    public void A_stream_at_rest_must_cost_less()
    {
        long resting = StepsOfAMinute("quiesce-after = 5s");
        long awake = StepsOfAMinute("quiesce-after = 0s");

        // Each of three nodes has four beats a second, and a beat costs less than four turns.
        Assert.True(resting < 3 * 4 * 60 * 4 && resting * 2 < awake, $"{resting} turns of actors at rest, {awake} awake");

        static long StepsOfAMinute(string settings)
        {
            using LocalCluster cluster = New(1, settings);
            cluster.Propose(cluster.WaitForLeader(), "once");
            cluster.Advance(Long);
            long before = cluster.Steps;
            cluster.Advance(TimeSpan.FromMinutes(1));
            return cluster.Steps - before;
        }
    }

    [Fact]
    public void A_write_and_a_read_at_any_member_must_wake_the_stream()
    {
        using LocalCluster cluster = New(2);
        NodeId leader = cluster.WaitForLeader();
        foreach (NodeId member in cluster.Members)
        {
            cluster.Advance(Long);
            TimeSpan begun = cluster.Now;
            Assert.IsType<ProposalCommitted>(cluster.Propose(member, $"at {member}"));
            cluster.Advance(Long);
            Assert.IsType<ReadCompleted>(cluster.Query(member, default));
            Assert.True(cluster.Now - begun < Long + TimeSpan.FromMilliseconds(100), $"took {cluster.Now - begun - Long}");
        }

        Assert.Equal(leader, cluster.Leader);
        cluster.AssertAllAppliedEqual();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_leader_of_a_stream_at_rest_must_be_replaced(bool isOnlyCutOff)
    {
        using LocalCluster cluster = New(3);
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, "kept");
        cluster.Advance(Long);
        if (isOnlyCutOff)
        {
            cluster.Isolate(leader);
        }
        else
        {
            cluster.Crash(leader);
        }

        cluster.RunUntil(() => cluster.Leader is { } next && next != leader, Failover);
        if (isOnlyCutOff)
        {
            cluster.RunUntil(() => cluster.Status(leader).Role != Role.Leader, Failover);
        }

        cluster.Heal();
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Fact]
    public void A_member_that_comes_back_must_find_the_leader_although_it_never_stands_for_election()
    {
        NodeId learner = new(4);
        using LocalCluster cluster = New(4, kind: id => id == learner ? MemberKind.Learner : MemberKind.Voter);
        NodeId leader = cluster.WaitForLeader();
        cluster.Advance(Long);
        cluster.Crash(learner);
        cluster.Advance(Long);
        cluster.Restart(learner);
        cluster.RunUntil(() => cluster.Status(learner).Leader == leader, Failover);
    }

    private static LocalCluster New(ulong seed, string settings = "", Func<NodeId, MemberKind>? kind = null) => new(new LocalClusterOptions
    {
        Members = kind is null ? 3 : 4,
        Kind = kind,
        Seed = seed,
        StateMachine = _ => new ListStateMachine(),
        Settings = ConfigurationFactory.ParseString(settings),
    });
}
