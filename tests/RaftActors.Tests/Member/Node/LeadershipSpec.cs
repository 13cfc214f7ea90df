using Akka.Event;
using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>Only a member that can serve leads, with the default settings.</summary>
[Trait("Tier", "Quick")]
public sealed class LeadershipSpec
{
    [Fact]
    public void Stopped_member_with_the_longest_log_brings_a_healthy_voter_up_to_date_and_transfers()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode stopped = cluster.Follower();
        VirtualNode healthy = cluster.Nodes.Single(n => n != leader && n != stopped);
        cluster.Converged();
        stopped.Machine.FailOn = "fatal here";
        cluster.Isolate(healthy.Id);
        leader.Write("fatal here");
        stopped.Until(s => s.Health == StreamHealth.Failed);
        Term before = leader.Status().Term;

        cluster.Local.Crash(leader.Id);
        cluster.Heal();
        TimeSpan crashed = cluster.Local.Now;

        StreamStatus status = healthy.Until(s => s is { Role: Role.Leader, IsReady: true });
        Assert.InRange(cluster.Local.Now - crashed, TimeSpan.Zero, TimeSpan.FromSeconds(5));
        Assert.InRange(status.Term.Value - before.Value, 1, 3);
        stopped.Write("through the stopped member");
        Assert.Equal(["fatal here", "through the stopped member"], healthy.Machine.Applied);
    }

    [Fact]
    public void Election_that_is_requested_before_the_first_write_is_durable_takes_place()
    {
        using VirtualCluster cluster = new("manual-election = on", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        cluster.Wait(node.Stream.TriggerElectionAsync());
        node.Until(s => s is { Role: Role.Leader, IsReady: true });
    }

    [Fact]
    public void Elections_calm_down_when_no_voter_can_serve()
    {
        using VirtualCluster cluster = new(prepare: machine => machine.FailOn = "fatal");
        cluster.Leader().Propose("fatal");
        cluster.Advance(TimeSpan.FromSeconds(5));
        StreamStatus leader = Assert.Single(cluster.Nodes.Select(n => n.Status()), s => s.Role == Role.Leader);

        cluster.Advance(TimeSpan.FromSeconds(45));

        Assert.All(cluster.Nodes.Select(n => n.Status()), s => Assert.Equal((leader.Term, leader.Node), (s.Term, s.Leader)));
        Assert.All(cluster.Nodes, n => Assert.Equal(RefusalCode.StateMachineFailed, Assert.IsType<ProposalRefused>(n.Propose("x")).Code));
    }

    [Fact]
    public void Leader_whose_state_machine_hangs_transfers_to_one_that_applies()
    {
        using VirtualCluster cluster = new();
        VirtualNode hanging = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        hanging.BlockStateMachine();
        _ = hanging.BeginPropose("waits for the state machine");

        follower.Until(s => !s.Leader.IsNone && s.Leader != hanging.Id);

        follower.Write("served");
        hanging.UnblockStateMachine();
        cluster.Converged();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Leader_that_nobody_can_succeed_keeps_leading_while_its_journal_stalls(int members)
    {
        using VirtualCluster cluster = new(members: members);
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;
        cluster.Local.FailJournal(leader.Id, JournalFault.Stall);
        _ = leader.BeginPropose("stalled");

        cluster.Advance(TimeSpan.FromSeconds(10));

        StreamStatus status = leader.Status();
        Assert.Equal((Role.Leader, term, StreamHealth.SlowDisk), (status.Role, status.Term, status.Health));
        cluster.Local.HealJournal(leader.Id);
        leader.Write("after");
        Assert.Equal(term, leader.Status().Term);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Leader_replaces_its_damaged_snapshot_and_says_so_once(bool hasAppliedMore, bool quorumNeedsTheFollower)
    {
        using VirtualCluster cluster = new("snapshot-reserved-entries = 0");
        (VirtualNode leader, NodeId away) = DamageWhatAFollowerNeeds(cluster);
        IEnumerable<LogEvent> log = leader.Subscribe<LogEvent>();
        if (hasAppliedMore)
        {
            leader.Write("more");
        }

        if (quorumNeedsTheFollower)
        {
            cluster.Stop(cluster.Nodes.Single(n => n != leader).Id);
        }

        VirtualNode returned = cluster.Start(away);

        returned.Until(s => s.IsReady);
        Assert.Equal(leader.Machine.Applied, returned.Machine.Applied);
        cluster.Advance(TimeSpan.FromMinutes(1));
        Assert.Contains("cannot read what node", Assert.Single(log.OfType<Error>()).Message.ToString(), StringComparison.Ordinal);
        Assert.Equal(Role.Leader, leader.Status().Role);

        // The new snapshot is also what the leader itself starts from.
        string[] applied = [.. leader.Machine.Applied];
        VirtualNode restarted = cluster.Restart(leader.Id);
        restarted.Until(s => s.IsReady);
        Assert.Equal(applied, restarted.Machine.Applied);
    }

    [Fact]
    public void Leader_that_cannot_replace_its_damaged_snapshot_transfers_leadership()
    {
        using VirtualCluster cluster = new("snapshot-reserved-entries = 0");
        (VirtualNode leader, NodeId away) = DamageWhatAFollowerNeeds(cluster);
        leader.Machine.SaveGate = Task.FromException(new IOException("no snapshot can be saved"));

        VirtualNode returned = cluster.Start(away);

        Assert.NotEqual(leader.Id, returned.Until(s => s.IsReady).Leader);
        Assert.Equal(leader.Machine.Applied, returned.Machine.Applied);
        StreamStatus status = leader.Status();
        Assert.Equal((StreamHealth.UnreadableStorage, true), (status.Health, status.IsReady));
        Assert.Contains("\"health\":\"unreadable-storage\"", StreamStatusJson.Write(status), StringComparison.Ordinal);
    }

    private static (VirtualNode Leader, NodeId Away) DamageWhatAFollowerNeeds(VirtualCluster cluster)
    {
        VirtualNode leader = cluster.Leader();
        NodeId away = cluster.Follower().Id;
        cluster.Stop(away);
        for (int i = 0; i < 10; i++)
        {
            leader.Write($"entry {i}");
        }

        Assert.IsType<SnapshotCompleted>(cluster.Wait(leader.Stream.TakeSnapshotAsync()));
        cluster.Local.RotSnapshot(leader.Id);
        return (leader, away);
    }
}
