using Akka.Configuration;
using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Operations;

/// <summary>What each kind of member does, and the roles that a voter's status shows.</summary>
[Trait("Tier", "Quick")]
public sealed class RolesSpec
{
    private static readonly NodeId Third = new(3);
    private static readonly TimeSpan ManyElectionTimeouts = TimeSpan.FromSeconds(20);

    private readonly Dictionary<NodeId, RecordingStateMachine> _machines = [];

    [Fact]
    public void Log_only_member_must_store_apply_and_vote_but_let_a_voter_lead()
    {
        using LocalCluster cluster = NewCluster(MemberKind.LogOnly);
        NodeId first = cluster.WaitForLeader();
        cluster.Propose(first, "one");
        cluster.AssertAllAppliedEqual();

        cluster.Crash(first);
        NodeId second = cluster.WaitForLeader();

        Assert.NotEqual(Third, second);
        ProposalCommitted committed = Assert.IsType<ProposalCommitted>(cluster.Propose(second, "two"));
        Assert.True(cluster.Status(Third).DurableIndex >= committed.Index);
        cluster.Advance(ManyElectionTimeouts);
        Assert.Equal(second, cluster.Leader);
        Assert.Equal(["one", "two"], _machines[Third].Applied);
    }

    [Fact]
    public void Learner_must_apply_but_not_vote()
    {
        using LocalCluster cluster = NewCluster(MemberKind.Learner);
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, "one");
        cluster.AssertAllAppliedEqual();
        Assert.Equal(["one"], _machines[Third].Applied);

        cluster.Crash(leader);

        Assert.False(cluster.TryRunUntil(() => cluster.Leader is not null, ManyElectionTimeouts));
    }

    [Theory]
    [InlineData("pre-vote = on", Role.PreCandidate)]
    [InlineData("pre-vote = off", Role.Candidate)]
    public void Isolated_voter_must_campaign(string settings, Role role)
    {
        using LocalCluster cluster = NewCluster(MemberKind.Voter, settings);
        NodeId leader = cluster.WaitForLeader();
        NodeId isolated = cluster.Members.First(member => member != leader);

        cluster.Isolate(isolated);
        cluster.Advance(ManyElectionTimeouts);

        Assert.Equal(role, cluster.Status(isolated).Role);
    }

    [Fact]
    public void Transfer_without_a_target_must_choose_a_voter_and_every_status_must_name_it()
    {
        using LocalCluster cluster = NewCluster(MemberKind.Learner);
        NodeId old = cluster.WaitForLeader();

        NodeId next = Assert.IsType<LeadershipTransferred>(cluster.TransferLeadership()).Leader;
        cluster.Advance(TimeSpan.FromSeconds(1));

        Assert.DoesNotContain(next, new[] { old, Third });
        Assert.All(cluster.Members.Select(cluster.Status), status =>
        {
            Assert.Equal(next, status.Leader);
            Assert.Equal(status.Node == next ? Role.Leader : Role.Follower, status.Role);
            Assert.Equal(cluster.Members, status.Membership.Members.Select(member => member.Id));
        });
    }

    /// <summary>Two voters, and a third member of the given kind.</summary>
    private LocalCluster NewCluster(MemberKind third, string settings = "") => new(new LocalClusterOptions
    {
        Seed = 1,
        Kind = id => id == Third ? third : MemberKind.Voter,
        StateMachine = id => _machines[id] = new RecordingStateMachine(),
        Settings = ConfigurationFactory.ParseString(settings),
    });
}
