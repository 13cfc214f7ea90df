using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>State machines that have a typed snapshot and no hash of their own.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedStateSpec
{
    [Fact]
    public void Order_of_a_hash_table_must_not_count_but_a_value_that_Load_loses_must()
    {
        using LocalCluster cluster = Start(1, _ => new Shelf());
        Array.ForEach(["a", "b", "c", "a"], key => cluster.Send(new Toggle(key)));
        SnapshotAndRestart(cluster, Two);
        cluster.Send(new Toggle("lost"));
        cluster.UntilAll(s => s.VerifiedIndex == s.LastEntry.Index);
        Assert.NotEqual(cluster.TypedStateMachine<Shelf>(One).Save().Keys, cluster.TypedStateMachine<Shelf>(Two).Save().Keys);

        SnapshotAndRestart(cluster, Two);

        cluster.UntilAll(s => s.Health == (s.Node == Two ? StreamHealth.Diverged : StreamHealth.Healthy));
    }

    [Fact]
    public void State_that_cannot_be_read_back_must_keep_its_log_and_say_why()
    {
        using LocalCluster cluster = Start(2, _ => new Shelf(), members: 1);
        cluster.Send(new Toggle("delegate"));

        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(One));
        StreamStatus status = cluster.Status(One);
        Assert.Equal((StreamHealth.SnapshotMismatch, true, LogIndex.Zero), (status.Health, status.IsReady, status.SnapshotIndex));
        Assert.Contains("the log is kept", status.HealthReason, StringComparison.Ordinal);

        cluster.Send(new Toggle("delegate"));
        Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(One));
        Assert.Equal(StreamHealth.Healthy, cluster.Status(One).Health);
    }

    [Fact]
    public void Snapshot_that_did_not_read_back_must_be_tried_again_although_none_is_due()
    {
        using LocalCluster cluster = Start(2, _ => new Shelf(), members: 1);
        cluster.Send(new Toggle("delegate"));
        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(One));

        cluster.Send(new Toggle("delegate"));

        cluster.Pass(120);
        Assert.Equal(StreamHealth.Healthy, cluster.Status(One).Health);
    }

    private static void SnapshotAndRestart(LocalCluster cluster, NodeId member)
    {
        cluster.AssertAllAppliedEqual();
        Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member));
        cluster.Redeploy(member);
    }

    private sealed record Toggle(string Key);

    private sealed record ShelfState(List<string> Keys, object? Extra);

    private sealed class Shelf : IStateMachine<Toggle, long>, ISnapshotOf<ShelfState>
    {
        private HashSet<string> _keys = [];

        public long Apply(Toggle command)
        {
            _keys.SymmetricExceptWith([command.Key]);
            return _keys.Count;
        }

        public ShelfState Save() => new([.. _keys], _keys.Contains("delegate") ? new Action(_keys.Clear) : null);

        public void Load(ShelfState state) => _keys = [.. state.Keys.Where(key => key != "lost")];
    }
}
