using RaftActors.Internal.Members.Snapshots;
using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>What a rebuild leaves behind.</summary>
[Trait("Tier", "Quick")]
public sealed class RebuildSpec
{
    /// <summary>A member whose newest snapshot is damaged starts from an older one, which here has the state that was replaced.</summary>
    [Theory]
    [InlineData(1UL, false)]
    [InlineData(6UL, true)]
    public void Rebuild_must_delete_the_snapshots_of_the_state_that_it_replaces(ulong seed, bool isFoundDiverged)
    {
        using LocalCluster cluster = Start(seed, _ => new SavedLedger());
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance = 0;
        LogIndex wrong = Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(odd)).Index;
        Assert.Contains(wrong, Stored(cluster, odd));
        if (isFoundDiverged)
        {
            cluster.Until(odd, StreamHealth.Diverged);
        }

        cluster.Rebuild(odd);

        cluster.AssertBalance(100);
        Assert.DoesNotContain(wrong, Stored(cluster, odd));
    }

    /// <summary>That snapshot also replaces the entry at which the member has stopped, which is a second reason to restart.</summary>
    [Fact]
    public void Rebuild_that_the_leaders_snapshot_overtakes_must_lift_the_verdict_before_the_restart()
    {
        NodeId odd = default;
        using LocalCluster cluster =
            Start(2, id => new SavedLedger { IgnoresZero = id != odd }, $"{Tables.Diaries.NoReserve}, {StopOnException}");
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        odd = cluster.Follower();
        cluster.Ledger(odd).Balance = 0;
        cluster.Until(odd, StreamHealth.Diverged);
        cluster.Send(new Divide(0));
        cluster.Redeploy(odd);
        Assert.Contains("divide by zero", cluster.Status(odd).HealthReason, StringComparison.Ordinal);

        int lostRequests = 0;
        cluster.Network.Rewrite = (_, _, frame) =>
        {
            lostRequests += Frames.AsksForStateBlock(frame) ? 1 : 0;
            return Frames.AsksForStateBlock(frame) ? null : frame;
        };
        ClusterCall<RepairAnswer> rebuild = cluster.BeginRebuild(odd);
        cluster.RunUntil(() => lostRequests > 0);
        cluster.Isolate(odd);
        cluster.Pass(3);
        long balance = cluster.Send(new Deposit(1));
        Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(cluster.Serving()));
        cluster.HealNetwork();

        RepairAnswer answer = cluster.Wait(rebuild);
        Assert.True(answer.Outcome == RepairOutcome.Done, answer.Reason);
        StreamStatus restarted = cluster.UntilAny(s => s.Node == odd && s.Health is StreamHealth.Healthy or StreamHealth.Diverged);
        Assert.Equal(StreamHealth.Healthy, restarted.Health);
        cluster.AssertBalance(balance);
    }

    [Fact]
    public void Member_that_is_being_rebuilt_must_refuse_a_read_only_for_now()
    {
        using LocalCluster cluster = Start(3, _ => new SavedLedger());
        cluster.Send(new Deposit(100));
        NodeId member = cluster.Follower();
        cluster.Network.Rewrite = (_, _, frame) => Frames.AsksForStateBlock(frame) ? null : frame;
        cluster.BeginRebuild(member);
        cluster.Until(member, StreamHealth.CatchingUp);

        ReadFailed refusal = Assert.IsType<ReadFailed>(cluster.Query(member, ReadOnlyMemory<byte>.Empty));

        Assert.Contains("being rebuilt", refusal.Reason, StringComparison.Ordinal);
        Assert.True(refusal.CanRetry);
    }

    private static IEnumerable<LogIndex> Stored(LocalCluster cluster, NodeId member) =>
        cluster.CopyDisk(member).Snapshots.Values.SelectMany(parts => parts.Keys).Select(part => SnapshotNumbers.PartAt(0, part).Index);
}
