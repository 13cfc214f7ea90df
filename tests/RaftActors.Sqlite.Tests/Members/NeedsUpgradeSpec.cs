using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A member with an old build votes, whichever state it gets or finds, for every kind of state machine.</summary>
public sealed class NeedsUpgradeSpec
{
    private static readonly NodeId Other = new(2);
    private static readonly NodeId Old = new(3);

    public enum Kind
    {
        Bytes,
        InMemory,
        OnDisk,
    }

    public enum Cause
    {
        Lag,
        Rebuild,
        LagDuringRebuild,
        OwnState,
    }

    public static IEnumerable<object[]> Cases =>
        from kind in Enum.GetValues<Kind>() from cause in Enum.GetValues<Cause>() select new object[] { kind, cause };

    [Theory]
    [MemberData(nameof(Cases))]
    public void Member_must_keep_voting_with_a_state_that_is_too_new_and_catch_up_once_upgraded(Kind kind, Cause cause)
    {
        Dictionary<NodeId, int> versions = [];
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            Settings = "snapshot-reserved-entries = 1",
            TypedStateMachine = id => Create(kind, versions.GetValueOrDefault(id, 2)),
        });
        Write();
        cluster.AssertAllAppliedEqual();
        if (cause == Cause.OwnState)
        {
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(Old));
        }

        Deploy(1);
        Until(s => s.Node == Old && s.Health == StreamHealth.NeedsUpgrade);
        if (cause is Cause.Lag or Cause.LagDuringRebuild)
        {
            Write();
            cluster.Isolate(Old);
            _ = cause == Cause.LagDuringRebuild ? BeginRebuild() : null;
            Compact();
            cluster.Heal();
        }
        else if (cause == Cause.Rebuild)
        {
            Write();
            Assert.Equal(RepairOutcome.Done, cluster.Wait(BeginRebuild()).Outcome);
        }

        Until(s => s.Node == Old && s.SnapshotIndex > LogIndex.Zero);
        cluster.Crash(Other);
        AssertVotes();
        Deploy(1);
        AssertVotes();

        Deploy(2);
        Until(s => s.Node == Old && s.Health == StreamHealth.Healthy);
        cluster.AssertAllAppliedEqual();

        void AssertVotes()
        {
            cluster.Advance(TimeSpan.FromSeconds(5));
            StreamStatus status = cluster.Status(Old);
            Assert.Equal((StreamHealth.NeedsUpgrade, false, false), (status.Health, status.IsReady, status.IsRollbackPossible));
            Write();
        }

        void Compact()
        {
            // A leader keeps its log for a member that it has heard from recently.
            cluster.Advance(TimeSpan.FromSeconds(3));
            for (int i = 0; i < 10; i++)
            {
                Write();
            }

            Assert.All(cluster.Members.Except([Old]), member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));
        }

        void Deploy(int version)
        {
            versions[Old] = version;
            cluster.Crash(Old);
            cluster.Restart(Old);
        }

        void Write()
        {
            NodeId leader = Until(s => s is { Role: Role.Leader, IsReady: true }).Node;
            Assert.IsType<ProposalCommitted>(
                kind == Kind.Bytes ? cluster.Propose(leader, "x") : cluster.Wait(cluster.BeginPropose(leader, new Count())));
        }

        ClusterCall<RepairAnswer> BeginRebuild() =>
            cluster.Begin(Old, "rebuild", s => s.RebuildAsync(), reason => new RepairAnswer(RepairOutcome.Unknown, reason));

        StreamStatus Until(Func<StreamStatus, bool> condition)
        {
            for (int i = 0; i < 300; i++, cluster.Advance(TimeSpan.FromMilliseconds(100)))
            {
                if (cluster.Running.Select(cluster.Status).FirstOrDefault(condition) is { } found)
                {
                    return found;
                }
            }

            throw new TimeoutException($"The old member is {cluster.Status(Old).Health}: {cluster.Status(Old).FailureReason}");
        }
    }

    private static object Create(Kind kind, int version) =>
        kind == Kind.Bytes ? new ByteCounter(version) : kind == Kind.InMemory ? new MemoryCounter(version) : new DiskCounter(version);

    private sealed record Count;

    private sealed class ByteCounter(int version) : IStateMachine
    {
        private readonly byte[] _count = [0];

        public int StateMachineVersion => version;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries) => _count[0] += (byte)entries.Count;

        public ulong StateHash() => _count[0];

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(_count.ToArray(), cancellationToken).AsTask();

        public Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
            source.ReadExactlyAsync(_count, cancellationToken).AsTask();
    }

    private sealed class MemoryCounter(int version) : IStateMachine<Count, int>, ISnapshotOf<int[]>
    {
        private int _count;

        public int StateMachineVersion => version;

        public int Apply(Count command) => ++_count;

        public int[] Save() => [_count];

        public void Load(int[] state) => _count = state[0];
    }

    private sealed class DiskCounter(int version) : SqliteStateMachine, IStateMachine<Count, int>
    {
        public override int StateMachineVersion => version;

        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE IF NOT EXISTS counted (n)");

        public int Apply(Count command) => Connection.Execute("INSERT INTO counted VALUES (1)");
    }
}
