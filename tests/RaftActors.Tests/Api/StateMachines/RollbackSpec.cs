using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.StateMachines;

/// <summary>A state machine that fails on some entries and says exactly which ones it has not applied.</summary>
[Trait("Tier", "Quick")]
public sealed class RollbackSpec
{
    private static readonly NodeId Self = new(1);

    [Fact]
    public void Entries_in_front_of_the_rollback_must_be_applied_and_those_behind_it_answered_as_committed_only()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        node.Machine.RollBackOn = "bad";
        node.Write("one");
        RecordingStateMachine machine = node.Machine;
        node.BlockStateMachine();
        Task<ProposalAnswer> blocked = node.BeginPropose("two");
        node.Until(s => s.CommitIndex > s.AppliedIndex);

        // These wait together, so they become one batch, and one call.
        Task<ProposalAnswer>[] together =
            [node.BeginPropose("three"), node.BeginPropose("bad"), node.BeginPropose("four"), node.BeginPropose("five")];
        node.Until(s => s.CommitIndex - s.AppliedIndex >= 5);
        node.UnblockStateMachine();

        Assert.IsType<ProposalCommitted>(cluster.Wait(blocked));
        ProposalCommitted three = Assert.IsType<ProposalCommitted>(cluster.Wait(together[0]));
        for (int i = 1; i < together.Length; i++)
        {
            CommittedNotApplied answer = Assert.IsType<CommittedNotApplied>(cluster.Wait(together[i]));
            Assert.Equal(three.Index + i, answer.Index);
            Assert.Equal(three.Term, answer.Term);
        }

        StreamStatus status = node.Until(s => s.Health == StreamHealth.Failed);
        Assert.Equal(three.Index, status.AppliedIndex);
        Assert.Equal(three.Index + 3, status.CommitIndex);
        Assert.Contains("told to roll back", status.FailureReason, StringComparison.Ordinal);
        Assert.Equal(["one", "two", "three"], machine.Applied);
        Assert.Single(machine.Calls, "error");
        Assert.Equal(RefusalCode.StateMachineFailed, Assert.IsType<ProposalRefused>(node.Propose("after")).Code);
    }

    [Fact]
    public void Restart_must_apply_again_from_the_rollback_on()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        node.Machine.RollBackOn = "bad";
        node.Write("one");
        CommittedNotApplied answer = Assert.IsType<CommittedNotApplied>(node.Propose("bad"));
        node.StopStream();

        node.StartStream();
        node.Until(s => s.IsReady && s.AppliedIndex > answer.Index);
        Assert.Equal(["one", "bad"], node.Machine.Applied);
        node.Write("two");
    }

    [Fact]
    public void Rollback_at_the_leader_must_let_another_lead_who_applies_the_entry()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        leader.Write("one");
        cluster.Converged();
        IEnumerable<StreamFailed> failures = leader.Subscribe<StreamFailed>();
        leader.Machine.RollBackOn = "bad";

        CommittedNotApplied answer = Assert.IsType<CommittedNotApplied>(leader.Propose("bad"));

        VirtualNode next = cluster.Leader(other: leader);
        next.Until(s => s.AppliedIndex >= answer.Index);
        Assert.Equal(["one", "bad"], next.Machine.Applied);
        next.Write("two");

        // It keeps the log and votes, without applying anything.
        StreamStatus failed = leader.Until(s => s.CommitIndex > answer.Index);
        Assert.Equal(new LogIndex(answer.Index.Value - 1), failed.AppliedIndex);
        Assert.Equal(["error", "leader-stop"], leader.Machine.Calls.TakeLast(2));
        Assert.Contains("rolled back", Assert.Single(failures).Reason, StringComparison.Ordinal);
        cluster.Stop(cluster.Nodes.First(n => n != leader && n != next).Id);
        next.Write("three");
    }

    [Fact]
    public void Forwarded_proposal_that_is_rolled_back_must_be_answered_over_the_wire()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        leader.Write("one");
        VirtualNode follower = cluster.Follower();
        leader.Machine.RollBackOn = "bad";

        CommittedNotApplied answer = Assert.IsType<CommittedNotApplied>(follower.Propose("bad"));

        Assert.Contains("told to roll back", answer.Reason, StringComparison.Ordinal);
        follower.Until(s => s.AppliedIndex >= answer.Index);
        Assert.Equal("2", follower.Read("count", ReadConsistency.Stale));
    }

    [Fact]
    public void Rollback_must_be_refused_outside_of_the_call_and_for_entries_that_are_not_in_it()
    {
        Misuse misuse = new();
        using LocalCluster cluster = new(1, () => misuse);
        cluster.WaitForLeader();
        Assert.IsType<ProposalCommitted>(cluster.Propose(Self, "one"));
        Assert.IsType<ProposalCommitted>(cluster.Propose(Self, "two"));
        Assert.Equal(
            ["ArgumentOutOfRangeException", "ArgumentOutOfRangeException", "ArgumentOutOfRangeException", "InvalidOperationException"],
            misuse.Thrown.Take(4));
    }

    [Fact]
    public void The_earliest_of_several_rollbacks_must_count_and_an_exception_behind_it_must_not()
    {
        using LocalCluster cluster = new(1, () => new Twice());
        cluster.WaitForLeader();
        Assert.IsType<CommittedNotApplied>(cluster.Propose(Self, "any"));

        // The client is answered by the state machine's actor, and the status by the node, which hears of the failure right behind that.
        cluster.Advance(TimeSpan.Zero);
        Assert.Contains("earlier", cluster.Status(Self).FailureReason, StringComparison.Ordinal);
    }

    private sealed class Twice : IStateMachine
    {
        public void Apply(CommittedEntries entries)
        {
            entries.RollBack(1, new InvalidOperationException("earlier"));
            entries.RollBackFrom(entries.Last, new InvalidOperationException("later"));
            throw new InvalidOperationException("thrown");
        }
    }

    private sealed class Misuse : IStateMachine
    {
        private CommittedEntries? _last;

        public List<string> Thrown { get; } = [];

        public void Apply(CommittedEntries entries)
        {
            if (_last is not null)
            {
                Try(() => entries.RollBack(0, new InvalidOperationException()));
                Try(() => entries.RollBack(entries.Count + 1, new InvalidOperationException()));
                Try(() => entries.RollBackFrom(entries.Last.Next, new InvalidOperationException()));
                Try(() => _last.RollBack(1, new InvalidOperationException()));
            }

            _last = entries;
        }

        private void Try(Action action)
        {
            try
            {
                action();
            }
            catch (Exception e)
            {
                Thrown.Add(e.GetType().Name);
            }
        }
    }
}
