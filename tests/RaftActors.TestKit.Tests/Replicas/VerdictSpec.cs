using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A member that was found diverged stays so through restarts, until it is rebuilt or matches again.</summary>
[Trait("Tier", "Quick")]
public sealed class VerdictSpec
{
    [Theory]
    [InlineData(1UL, true)]
    [InlineData(2UL, false)]
    public void Diverged_member_must_serve_nothing_after_a_restart_until_it_is_rebuilt(ulong seed, bool hasSnapshots)
    {
        NodeId odd = NodeId.None;
        using LocalCluster cluster = Start(seed, id => hasSnapshots ? new SavedLedger() : new Ledger { Balance = id == odd ? 1 : 0 });
        NodeId member = odd = Diverge(cluster, isSaved: hasSnapshots);
        for (int life = 0; life < 2; life++)
        {
            // With a new leader, which does not suspect it.
            cluster.Crash(member, loseUnconfirmed: true);
            cluster.Redeploy(cluster.Serving());
            cluster.Restart(member);
            AssertServesNothing(cluster, member, seconds: life == 0 ? 1 : 25);
        }

        odd = NodeId.None;
        cluster.Rebuild(member);
        cluster.AssertBalance(100);
        AssertVerdictIsGone(cluster, member);
    }

    [Fact]
    public void Member_whose_restart_has_repaired_it_must_serve_when_a_comparison_agrees()
    {
        using LocalCluster cluster = Start(3, _ => new SavedLedger());
        NodeId odd = Diverge(cluster, isSaved: false);
        cluster.Send(new Deposit(5));
        cluster.Crash(odd);
        cluster.Isolate(odd);
        cluster.Restart(odd);
        AssertServesNothing(cluster, odd, seconds: 2);

        cluster.Heal();

        cluster.AssertBalance(105);
        AssertVerdictIsGone(cluster, odd);
    }

    [Fact]
    public void Diverged_member_that_alone_can_lead_must_give_no_results_and_hand_over()
    {
        using LocalCluster cluster = Start(4, _ => new SavedLedger());
        NodeId odd = Diverge(cluster, isSaved: true);
        NodeId leader = cluster.Serving();
        NodeId behind = cluster.Members.Except([odd, leader]).Single();
        cluster.Crash(behind);
        cluster.Send(new Deposit(5));
        cluster.Crash(leader);
        cluster.Crash(odd);
        cluster.Restart(odd);
        cluster.Restart(behind);

        cluster.RunUntil(() => cluster.Leader == odd);
        ClusterCall<ProposalAnswer> write = cluster.BeginPropose(odd, new Deposit(0));

        Assert.Equal(behind, cluster.Serving());
        Assert.True(cluster.Wait(write) is not ProposalCommitted done || done.Result.Span.EndsWith(" 105"u8));
        Assert.Equal(105, cluster.Query<long>(behind, "balance"));
        AssertServesNothing(cluster, odd, seconds: 25);
    }

    [Fact]
    public void Verdict_must_be_stored_as_soon_as_the_disk_works_again()
    {
        using LocalCluster cluster = Start(5, _ => new SavedLedger());
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance++;
        cluster.TakeSnapshot(odd);
        cluster.FailJournal(odd);
        cluster.Until(odd, StreamHealth.Diverged);
        Assert.Contains(cluster.Trace.Lines, line => line.Contains("cannot record whether it has diverged", StringComparison.Ordinal));

        cluster.HealJournal(odd);
        cluster.Pass(15);
        cluster.Crash(odd);
        cluster.Isolate(odd);
        cluster.Restart(odd);

        AssertServesNothing(cluster, odd, seconds: 1);
    }

    private static NodeId Diverge(LocalCluster cluster, bool isSaved)
    {
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance++;
        if (isSaved)
        {
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(odd));
        }

        cluster.Until(odd, StreamHealth.Diverged);
        return odd;
    }

    private static void AssertServesNothing(LocalCluster cluster, NodeId member, int seconds)
    {
        WaitUntilStarted(cluster, member);
        for (TimeSpan end = cluster.Now + TimeSpan.FromSeconds(seconds); cluster.Now < end; cluster.Pass(0.25))
        {
            Assert.Equal((StreamHealth.Diverged, false), cluster.Status(member) is var s ? (s.Health, s.IsReady) : default);
            Assert.Throws<QueryFailedException>(() => cluster.Query<long>(member, "balance"));
            Assert.Contains("rebuild", Assert.IsType<ReadFailed>(cluster.Query(member, new byte[1], ReadConsistency.Stale)).Reason);
        }

        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(member));
    }

    private static void AssertVerdictIsGone(LocalCluster cluster, NodeId member)
    {
        cluster.Crash(member);
        cluster.Isolate(member);
        cluster.Restart(member);
        Assert.Equal(StreamHealth.NoLeader, WaitUntilStarted(cluster, member));
    }

    private static StreamHealth WaitUntilStarted(LocalCluster cluster, NodeId member) =>
        cluster.UntilAny(s => s.Node == member && s.Health != StreamHealth.Starting).Health;
}
