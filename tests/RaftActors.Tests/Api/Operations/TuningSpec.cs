using Akka.Configuration;
using RaftActors.TestKit;

namespace RaftActors.Tests.Api.Operations;

/// <summary>The effects that timeouts, limits and quorum rules have on a running stream.</summary>
[Trait("Tier", "Quick")]
public sealed class TuningSpec
{
    [Fact]
    public void Longer_election_timeout_must_delay_the_next_election()
    {
        using LocalCluster cluster = NewCluster();
        NodeId leader = cluster.WaitForLeader();
        RaftTuning slow = new() { ElectionTimeoutMin = TimeSpan.FromSeconds(10), ElectionTimeoutMax = TimeSpan.FromSeconds(12) };
        foreach (NodeId member in cluster.Members)
        {
            cluster.Tune(member, slow);
        }

        cluster.Propose(leader, "one");
        cluster.Advance(TimeSpan.FromSeconds(1));
        cluster.Pause(leader);

        Assert.False(cluster.TryRunUntil(HasSuccessor, TimeSpan.FromSeconds(6)));
        Assert.True(cluster.TryRunUntil(HasSuccessor, TimeSpan.FromSeconds(30)));

        bool HasSuccessor() => cluster.Leader is { } next && next != leader;
    }

    [Fact]
    public void Isolated_leader_must_lose_its_lease_and_then_step_down()
    {
        using LocalCluster cluster = NewCluster("lease-reads { enabled = on, max-clock-drift = 0.2 }");
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, "one");
        cluster.Advance(TimeSpan.FromSeconds(1));
        Assert.True(cluster.Status(leader).IsLeaderLeaseValid);

        cluster.Isolate(leader);
        Assert.IsType<ReadCompleted>(cluster.Query(leader, default, ReadConsistency.Lease));

        // The drift ends the lease well before election-timeout-min, which is one second.
        cluster.Advance(TimeSpan.FromMilliseconds(800));
        Assert.False(cluster.Status(leader).IsLeaderLeaseValid);
        cluster.Advance(TimeSpan.FromSeconds(4));
        Assert.NotEqual(Role.Leader, cluster.Status(leader).Role);
    }

    [Fact]
    public void Write_without_a_quorum_must_end_at_the_client_timeout()
    {
        using LocalCluster cluster = NewCluster("client-timeout = 700ms");
        NodeId leader = cluster.WaitForLeader();
        cluster.Isolate(leader);
        TimeSpan began = cluster.Now;

        Assert.IsType<OutcomeUnknown>(cluster.Propose(leader, "one"));

        Assert.InRange(cluster.Now - began, TimeSpan.FromMilliseconds(700), TimeSpan.FromMilliseconds(800));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public void Slow_new_member_must_become_a_voter_only_within_the_catch_up_margin(int margin, bool isAdded)
    {
        using LocalCluster cluster = NewCluster($"catch-up-margin = {margin}, catch-up-rounds = 3");
        NodeId leader = cluster.WaitForLeader();
        NodeId slow = cluster.StartNode();
        cluster.DelayJournal(slow, TimeSpan.FromMilliseconds(1500));

        ClusterCall<MembershipAnswer> change = cluster.BeginChangeMembership(leader, new MembershipChange.Add(cluster.AsMember(slow)));
        while (!change.IsCompleted)
        {
            cluster.Propose(leader, "more");
            cluster.Advance(TimeSpan.FromMilliseconds(200));
        }

        ChangeRefusal? expected = isAdded ? null : ChangeRefusal.DidNotCatchUp;
        Assert.Equal(expected, (change.Answer as MembershipNotChanged)?.Refusal);
        Assert.Equal(isAdded, change.Answer is MembershipCommitted);
    }

    [Theory]
    [InlineData("pace-lag-entries = 3")]
    [InlineData("pace-lag-time = 200ms")]
    public void Writes_must_be_refused_while_a_healthy_member_lags_too_far(string settings)
    {
        using LocalCluster cluster = NewCluster(settings);
        NodeId leader = cluster.WaitForLeader();
        cluster.AssertAllAppliedEqual();
        cluster.DelayJournal(cluster.Members.First(member => member != leader), TimeSpan.FromMilliseconds(800));

        List<ProposalAnswer> answers = [];
        for (int i = 0; i < 10; i++)
        {
            answers.Add(cluster.Propose(leader, "more"));
            cluster.Advance(TimeSpan.FromMilliseconds(50));
        }

        Assert.Contains(answers, answer => answer is Overloaded);
        cluster.Advance(TimeSpan.FromSeconds(3));
        Assert.IsType<ProposalCommitted>(cluster.Propose(leader, "caught up"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Commit_must_wait_for_a_required_group_or_a_larger_quorum(bool requiresGroup)
    {
        using LocalCluster cluster = NewCluster();
        NodeId leader = cluster.WaitForLeader();
        NodeId slow = cluster.Members.First(member => member != leader);
        QuorumRule rule = requiresGroup ? new() { RequiredGroups = [1] } : new() { Commit = 3 };
        Change(new MembershipChange.ChangeKind(slow, MemberKind.Voter, Group: 1));
        Change(new MembershipChange.ChangeQuorum(rule));
        TimeSpan delay = TimeSpan.FromMilliseconds(300);
        cluster.DelayJournal(slow, delay);
        TimeSpan began = cluster.Now;

        Assert.IsType<ProposalCommitted>(cluster.Propose(leader, "one"));

        Assert.True(cluster.Now - began >= delay);

        void Change(MembershipChange change) =>
            Assert.IsType<MembershipCommitted>(cluster.Wait(cluster.BeginChangeMembership(leader, change)));
    }

    private static LocalCluster NewCluster(string settings = "") => new(new LocalClusterOptions
    {
        Seed = 1,
        StateMachine = _ => new ChainedHashStateMachine(),
        Settings = ConfigurationFactory.ParseString(settings),
    });
}
