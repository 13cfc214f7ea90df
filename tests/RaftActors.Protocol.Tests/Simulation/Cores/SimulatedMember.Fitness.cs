namespace RaftActors.Protocol.Tests.Simulation;

// What keeps a running member from serving or from feeding its followers.
internal sealed partial class SimulatedMember
{
    private readonly HashSet<EntryId> _damagedSnapshots = [];
    private int _appliesMissed;

    /// <summary>Its state machine has stopped until the next start.</summary>
    public override bool HasStopped => Replica?.Application.HasFailed ?? base.HasStopped;

    /// <summary>Its state machine does not return from a call.</summary>
    internal bool Hangs { get; private set; }

    /// <summary>It can read neither snapshots nor old entries for its followers, and new snapshots do not help.</summary>
    internal bool IsUnreadable { get; private set; }

    internal void FailStateMachine()
    {
        Record("state machine stops");
        Take(new RaftInput.StateMachineFailed());
    }

    internal void HangStateMachine()
    {
        Record("state machine hangs");
        Hangs = true;
    }

    internal void DamageSnapshots()
    {
        Record("snapshots are damaged");
        _damagedSnapshots.UnionWith(_snapshots.Keys);
    }

    internal void BreakReads()
    {
        Record("storage is unreadable");
        IsUnreadable = true;
    }

    /// <summary>An operator ends these faults. A stopped state machine needs a restart.</summary>
    internal void RestoreFitness()
    {
        (Hangs, IsUnreadable) = (false, false);
        _damagedSnapshots.Clear();
        if (HasStopped)
        {
            Crash();
            Start();
        }

        for (; _appliesMissed > 0; _appliesMissed--)
        {
            Later(TimeSpan.Zero, Apply);
        }
    }

    private bool CanRead(SnapshotInfo snapshot) => !IsUnreadable && !_damagedSnapshots.Contains(snapshot.Last);

    /// <summary>As the runtime does: a new snapshot, or the newest written again if nothing has been applied since.</summary>
    private void RepairSnapshot()
    {
        if (_cluster.Profile.SnapshotEvery == 0 || HasStopped || Hangs || _takingSnapshot)
        {
            return;
        }

        if (Core!.Snapshot is not { } newest || AppliedIndex > newest.Last.Index)
        {
            BeginSnapshot();
        }
        else if (_damagedSnapshots.Remove(newest.Last))
        {
            Later(_cluster.Profile.MaxDisk, () => Take(new RaftInput.SnapshotTaken(newest)));
        }
    }
}
