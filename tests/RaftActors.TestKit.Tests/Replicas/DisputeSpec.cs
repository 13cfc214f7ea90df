using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A stream whose members disagree without a majority takes no writes.</summary>
[Trait("Tier", "Quick")]
public sealed class DisputeSpec
{
    [Fact]
    public void Writes_must_be_refused_by_every_leader_until_a_rebuild_gives_a_majority()
    {
        using LocalCluster cluster = Disputed();
        AssertRefused(cluster);
        Assert.All(cluster.Members, m => Assert.Contains("takes no writes", cluster.Status(m).HealthReason, StringComparison.Ordinal));

        NodeId trusted = cluster.Follower();
        cluster.TransferLeadership(trusted);
        AssertRefused(cluster);
        cluster.Rebuild(cluster.Follower());
        cluster.Pass(3);

        Assert.Equal(trusted.Value + 1, cluster.Send(new Deposit(1)));
    }

    [Fact]
    public void Writes_must_be_refused_from_the_first_moment_after_a_restart_of_all()
    {
        using LocalCluster cluster = Disputed();
        cluster.Members.ToList().ForEach(member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));

        // Without comparisons, only the stored verdict tells.
        cluster.Network.Rewrite = (_, _, frame) => FailoverCalls.TypeOf(frame) == PeerFrameType.Replica ? null : frame;
        cluster.RestartAll();

        cluster.UntilAll(s => s.Health == StreamHealth.Disputed);
        AssertRefused(cluster);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fixed_build_must_roll_out_and_end_the_refusal(bool hasHash)
    {
        HashSet<NodeId> repaired = [];
        using LocalCluster cluster = Start(2, id => Create(repaired.Contains(id) ? 0 : id.Value));
        cluster.Send(new Deposit(100));
        cluster.UntilAll(s => s.Health == StreamHealth.Disputed);
        AssertRefused(cluster);

        foreach (NodeId member in cluster.Members)
        {
            repaired.Add(member);
            cluster.Redeploy(member);
            cluster.UntilAny(s => s.Node == member && s.IsReady);
        }

        Assert.Equal(101, cluster.Send(new Deposit(1)));

        Zoned Create(long offset) => hasHash ? new HashedZoned(offset) : new Zoned(offset);
    }

    [Fact]
    public void Timers_must_wait_for_a_majority()
    {
        using LocalCluster cluster = Start(3, _ => new SavedTill(_ => null));
        cluster.Do(new Ring("first"));
        cluster.UntilAll(s => s.VerifiedIndex == s.CommitIndex);
        NodeId[] others = [.. cluster.Members.Except([cluster.Serving()])];
        Array.ForEach(others, member => cluster.TypedStateMachine<Till>(member).Lines.Add($"{member}"));
        cluster.Pass(8);
        cluster.Do(new Ring("second", new Ring("timer")));
        cluster.UntilAll(s => s.Health == StreamHealth.Disputed);
        cluster.Pass(10);
        Till till = cluster.TypedStateMachine<Till>(cluster.Serving());
        Assert.Equal(["first", "second"], till.Texts);

        cluster.Rebuild(others[0]);
        cluster.Pass(5);

        Assert.Equal(["first", "second", "timer"], till.Texts);
    }

    [Fact]
    public void Last_member_with_a_state_must_take_writes()
    {
        using LocalCluster cluster = Disputed();
        NodeId leader = cluster.Serving();

        cluster.Members.Except([leader]).ToList().ForEach(member => Assert.IsType<MembershipCommitted>(cluster.RemoveMember(member)));

        Assert.Equal(leader.Value + 1, cluster.Propose<long>(leader, new Deposit(1)));
    }

    [Fact]
    public void Member_that_was_outvoted_must_not_stop_writes_while_another_is_down()
    {
        using LocalCluster cluster = Filled();
        NodeId leader = cluster.Serving();
        NodeId[] others = [.. cluster.Members.Except([leader])];
        cluster.Ledger(others[0]).Balance = 1;
        cluster.TakeSnapshot(others[0]);
        cluster.Until(others[0], StreamHealth.Diverged);

        cluster.Crash(others[1]);
        cluster.Redeploy(others[0]);

        AssertWritable(cluster);
    }

    [Fact]
    public void Learner_that_differs_must_not_stop_writes_while_no_majority_can_be_compared()
    {
        using LocalCluster cluster = Start(4, id => id == Two ? new OtherHash() : new SavedLedger());
        cluster.Send(new Deposit(100));
        cluster.ChangeMember(Three, MemberKind.Learner);
        cluster.Pass(1);

        cluster.Ledger(Three).Balance = 1;

        AssertWritable(cluster);
    }

    [Fact]
    public void Deployment_with_another_hash_must_not_stop_writes_while_a_member_is_down()
    {
        using LocalCluster cluster = Start(5, id => id == Two ? new OtherHash() : new SavedLedger());
        cluster.Send(new Deposit(100));

        cluster.Crash(Three);

        AssertWritable(cluster);
    }

    private static LocalCluster Filled()
    {
        LocalCluster cluster = Start(1, _ => new SavedLedger());
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        return cluster;
    }

    /// <summary>Each member's balance is its ID.</summary>
    private static LocalCluster Disputed()
    {
        LocalCluster cluster = Filled();
        cluster.Members.ToList().ForEach(member => cluster.Ledger(member).Balance = member.Value);
        cluster.UntilAll(s => s is { Health: StreamHealth.Disputed, IsReady: true });
        return cluster;
    }

    private static void AssertRefused(LocalCluster cluster)
    {
        NodeId leader = cluster.Serving();
        LogIndex last = cluster.Status(leader).LastEntry.Index;
        foreach (NodeId member in cluster.Running)
        {
            ProposalFailedException failed = Assert.Throws<ProposalFailedException>(() => cluster.Propose(member, new Deposit(5)));
            Assert.Equal(RefusalCode.ReadOnly, Assert.IsType<ProposalRefused>(failed.Answer).Code);
            Assert.Contains("raftactors rebuild", failed.Message, StringComparison.Ordinal);
        }

        Assert.Equal(last, cluster.Status(leader).LastEntry.Index);
    }

    private static void AssertWritable(LocalCluster cluster)
    {
        for (int written = 1; written <= 8; written++)
        {
            cluster.Pass(5);
            Assert.Equal(100 + written, cluster.Send(new Deposit(1)));
        }
    }

    private sealed class OtherHash : SavedLedger
    {
        public override ulong StateHash() => ~base.StateHash();
    }

    /// <summary>Its results depend on the node, as on a time zone. Only those can be compared.</summary>
    private class Zoned(long offset) : IStateMachine<LedgerCommand, long>
    {
        protected long Balance { get; private set; }

        public long Apply(LedgerCommand command) => Balance += ((Deposit)command).Amount + offset;
    }

    private sealed class HashedZoned(long offset) : Zoned(offset), ISnapshotOf<long>
    {
        public long Save() => Balance;

        public void Load(long state) => throw new NotSupportedException("No test takes a snapshot.");
    }
}
