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

    private static IEnumerable<LogIndex> Stored(LocalCluster cluster, NodeId member) =>
        cluster.CopyDisk(member).Snapshots.Values.SelectMany(parts => parts.Keys).Select(part => SnapshotNumbers.PartAt(0, part).Index);
}
