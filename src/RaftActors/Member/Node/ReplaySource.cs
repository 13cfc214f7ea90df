using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node;

/// <summary>Feeds a <see cref="StateRewind"/>. A snapshot that was under way may compact the log meanwhile; it then starts over.</summary>
internal sealed class ReplaySource(
    INode node, MachineMailbox stateMachine, JournalReads journal, SnapshotSchedule snapshots, Lazy<SnapshotStorage> storage)
{
    private const int MaxBytes = 4 << 20;

    public void Take(ReplayWanted wanted)
    {
        RaftCore core = node.Core;
        if (snapshots.Usable > wanted.UpTo)
        {
            Take(new ReplayFailed("the leader's snapshot has replaced its log"));
        }
        else if (wanted.After is not { } after || after < core.LogBase.Index)
        {
            stateMachine.Tell(new ReplayFromSnapshot(storage, snapshots.Usable));
        }
        else if (after.Next < core.FirstInMemory)
        {
            journal.Read(
                after.Next,
                LogIndex.Min(wanted.UpTo, core.FirstInMemory.Previous),
                MaxBytes,
                batches => stateMachine.Tell(new ReplayEntries(batches)),
                failed => Take(new ReplayFailed(failed.Reason, after, wanted.UpTo)));
        }
        else
        {
            List<EntryBatch> batches = [];
            for (; after < wanted.UpTo; after = batches[^1].LastIndex)
            {
                batches.Add(core.BatchAt(after.Next)!);
            }

            stateMachine.Tell(new ReplayEntries(batches));
        }
    }

    public void Take(ReplayFailed failed)
    {
        if (snapshots.Usable > failed.Snapshot)
        {
            Take(new ReplayWanted(null, failed.UpTo));
        }
        else
        {
            node.Restart($"a failed command could not be undone: {failed.Reason}");
        }
    }
}
