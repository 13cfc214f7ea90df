using Akka.Actor;
using RaftActors.Features;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Network.Compression;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Carries out the core's effects on the journal and the snapshot store, and gives the results back to the core. Runs in the node's actor.
/// </summary>
internal sealed class NodeStorage(
    INode node,
    NodeChildren children,
    JournalWrites writes,
    JournalReads reads,
    SnapshotSchedule snapshots,
    FeatureHost features,
    ReplaySource replay,
    NodeEnvironment environment)
{
    /// <summary>
    /// Reacts when this leader cannot read the entries or the snapshot that a follower needs: it logs that, and takes a new snapshot.
    /// </summary>
    private readonly UnreadableStorage _unreadable = new(node, snapshots);

    /// <summary>
    /// The queue from which the write-ahead log takes this member's events. Null with any other journal, whose events go to the log actor
    /// as messages.
    /// </summary>
    private JournalTail? _tail;

    /// <summary>The level of free disk space that the core was last told, so that it is told only of changes.</summary>
    private DiskSpace _reportedSpace;

    /// <summary>True if the core was last told that the disk is slow. The core is told again only when that changes.</summary>
    private bool _isReportedSlow;

    /// <summary>
    /// Takes over what recovery has found: the queue of the write-ahead log, and the snapshot that the member starts from.
    /// </summary>
    public void Start(NodeStart start)
    {
        _tail = start.Tail;
        snapshots.Start(start.Snapshot, start.SnapshotBytes, start.Fallback, start.MayHaveUnfinishedSnapshots);
    }

    /// <summary>
    /// Tells the core if the disk's speed or free space has changed since it was last told. Called before each message, so that a member
    /// needs no timer to learn of a full or slow disk.
    /// </summary>
    public void ReportDiskChanges()
    {
        DiskSpeed speed = node.Link.Resources.Speed;
        bool isSlow = speed.MayBeSlow && speed.IsSlow(node.Now);
        if (isSlow != _isReportedSlow)
        {
            _isReportedSlow = isSlow;
            node.Step(new RaftInput.DiskSpeedChanged(isSlow));
        }

        DiskSpace space = node.Link.DiskSpace;
        if (space != _reportedSpace)
        {
            _reportedSpace = space;
            node.Step(new RaftInput.DiskSpaceChanged(space));
            snapshots.TakeWhenDue();
        }
    }

    /// <summary>
    /// Starts writing one of the core's events to the journal, which confirms it later with a <c>Durable</c>. New entries are first
    /// compressed, if the settings ask for that, and shown to the features.
    /// </summary>
    public void Persist(Effect.Persist persist)
    {
        if (persist.Event is EntriesAppended entries)
        {
            // Compress before anybody gets the batch, so that the journal and the peers get the same bytes.
            BatchPacking.Pack(entries.Batch, node.Link.Settings);
            features.Step(new EntriesLogged(entries.Batch));
        }

        writes.Add(persist);
        if (_tail is null)
        {
            children.Journal.Tell(persist);
        }
        else
        {
            _tail.Add(persist);
        }
    }

    /// <summary>
    /// Handles the journal's confirmation that all events up to a mark, which is a position in the order of writes, are on disk. The core
    /// can then send the replies that waited for it, and a snapshot that was ahead of the durable log can be completed.
    /// </summary>
    public void OnDurable(RaftInput.Durable durable)
    {
        writes.OnDurable(durable.Mark);
        node.Step(durable);
        snapshots.OnDurable();
    }

    /// <summary>
    /// Handles a message if it is about storage: the result of a journal read, a replay for the state machine, a slow disk or an unreadable
    /// snapshot.
    /// </summary>
    /// <returns>False if the message is of another kind.</returns>
    public bool TryHandle(object message)
    {
        switch (message)
        {
            case JournalRead read:
                reads.OnRead(read);
                return true;
            case JournalReadFailed failed:
                reads.OnFailed(failed);
                return true;
            case DiskBecameSlow:
                // The message only wakes the node: ReportDiskChanges, which runs before each message, has told the core.
                return true;
            case ReplayWanted wanted:
                replay.Take(wanted);
                return true;
            case ReplayFailed failed:
                replay.Take(failed);
                return true;
            case SnapshotUnreadable unreadable:
                _unreadable.OnSnapshotUnreadable(unreadable);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Carries out an effect if it is about reading stored entries, about snapshots, or reports a slow write.</summary>
    /// <returns>False if the effect is of another kind.</returns>
    public bool TryRun(Effect effect)
    {
        switch (effect)
        {
            case Effect.ReadEntries read:
                reads.Read(read);
                return true;
            case Effect.SendSnapshot send:
                snapshots.Send(send);
                return true;
            case Effect.StopSendingSnapshot or Effect.SnapshotAcknowledged or Effect.StoreSnapshotBlock:
                children.Snapshots.Tell(effect);
                return true;
            case Effect.SnapshotNeeded needed:
                _unreadable.OnSnapshotNeeded(needed.Peer);
                return true;
            case Effect.RestoreState restore:
                snapshots.Restore(restore.Snapshot);
                return true;
            case Effect.SlowWrite write:
                OnSlowWrite(write);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Handles the core's report of a slow journal write: logs a stalled one, and adds the sample to the disk's speed, which all streams of
    /// this node share. If the disk counts as slow from now on, the heartbeat actor tells all local leaders.
    /// </summary>
    private void OnSlowWrite(Effect.SlowWrite write)
    {
        if (write.IsStalled)
        {
            LogLines.JournalStalled(node.Log, node.Link.Id, node.Link.Self, write.Took);
        }

        bool hasBecomeSlow = node.Link.Resources.Speed.OnSlowWrite(node.Now, write, node.Core.Options.ElectionTimeoutMax);
        if (hasBecomeSlow)
        {
            environment.Heartbeats.Tell(new DiskBecameSlow());
        }
    }
}
