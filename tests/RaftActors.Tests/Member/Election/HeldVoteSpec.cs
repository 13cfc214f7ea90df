using Akka.Configuration;
using RaftActors.TestKit;

namespace RaftActors.Tests.Members.Election;

[Trait("Tier", "Quick")]
public sealed class HeldVoteSpec
{
    [Fact]
    public void Handover_must_succeed_when_the_introduction_to_a_new_voter_is_lost()
    {
        (NodeId successor, NodeId late, NodeId leader) = (new(1), new(2), new(3));
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            Seed = 1,
            StateMachine = _ => new Nothing(),
            Settings = ConfigurationFactory.ParseString("election-timeout-min = 25s, election-timeout-max = 30s, wait-for-all-founders = off"),
        });
        cluster.Crash(late);
        cluster.Advance(TimeSpan.FromSeconds(1));
        cluster.TriggerElection(leader);
        cluster.RunUntil(() => cluster.Leader == leader);
        cluster.Propose(leader, "before");

        // The late member learns of the successor from the leader, but the successor does not hear of it.
        MessageDrop[] lost = [cluster.Drop<Introduction>(successor, late), cluster.Drop<Introduction>(late, successor)];
        cluster.Restart(late);
        cluster.Advance(TimeSpan.FromSeconds(1));
        cluster.Drop<RequestVoteReply>(leader, successor);
        cluster.BeginTransferLeadership(leader, successor);
        cluster.RunUntil(() => cluster.Status(late).VotedFor == successor);
        cluster.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(Role.Candidate, cluster.Status(successor).Role);
        Array.ForEach(lost, drop => drop.Dispose());

        cluster.RunUntil(() => cluster.Leader == successor, TimeSpan.FromSeconds(2));
    }

    private sealed class Nothing : IStateMachine
    {
        public void Apply(CommittedEntries entries)
        {
        }
    }
}
