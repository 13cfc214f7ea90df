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

/// <summary>Carries out what the core wants from the journal and the snapshot store, and gives it their answers.</summary>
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
    private readonly UnreadableStorage _unreadable = new(node, snapshots);
    private JournalTail? _tail;
    private DiskSpace _space;
    private bool _isSlow;

    public void Start(NodeStart start)
    {
        _tail = start.Tail;
        snapshots.Start(start.Snapshot, start.SnapshotBytes, start.Fallback, start.MayHaveUnfinishedSnapshots);
    }

    /// <summary>Before each message, so that a member needs no timer to learn of a full or slow disk.</summary>
    public void NoteDisk()
    {
        DiskSpeed speed = node.Link.Resources.Speed;
        if ((speed.MayBeSlow && speed.IsSlow(node.Now)) != _isSlow)
        {
            node.Step(new RaftInput.DiskSpeedChanged(_isSlow = !_isSlow));
        }

        if (node.Link.DiskSpace is var space && space != _space)
        {
            node.Step(new RaftInput.DiskSpaceChanged(_space = space));
            snapshots.TakeWhenDue();
        }
    }

    public void Persist(Effect.Persist persist)
    {
        if (persist.Event is EntriesAppended entries)
        {
            // Before anybody gets the batch: the journal and the peers see the same.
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

    public void OnDurable(RaftInput.Durable durable)
    {
        writes.OnDurable(durable.Mark);
        node.Step(durable);
        snapshots.OnDurable();
    }

    /// <summary>Handles a message if it asks for a read, or is the outcome of one.</summary>
    public bool Receive(object message)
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
                // NoteDisk has told the core.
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

    /// <summary>Carries out an effect if it is about stored entries or snapshots.</summary>
    public bool Run(Effect effect)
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

    private void OnSlowWrite(Effect.SlowWrite write)
    {
        if (write.IsStalled)
        {
            LogLines.JournalStalled(node.Log, node.Link.Id, node.Link.Self, write.Took);
        }

        if (node.Link.Resources.Speed.OnSlowWrite(node.Now, write, node.Core.Options.ElectionTimeoutMax))
        {
            environment.Heartbeats.Tell(new DiskBecameSlow());
        }
    }
}
