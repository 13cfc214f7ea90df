using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// A leader that cannot read what a follower needs reports that once and takes a new snapshot. If reads still fail, the core transfers
/// leadership.
/// </summary>
internal sealed class UnreadableStorage(INode node, SnapshotSchedule snapshots)
{
    private SnapshotUnreadable? _cause;
    private TimeSpan? _repairedAt;
    private TimeSpan? _failedAt;

    public void OnSnapshotUnreadable(SnapshotUnreadable unreadable)
    {
        _cause = unreadable;
        node.Step(new RaftInput.SnapshotSendFailed(unreadable.Peer) { IsUnreadable = true });
        _cause = null;
    }

    public void OnSnapshotNeeded(NodeId peer)
    {
        if (!IsRecent(_failedAt))
        {
            string reason = _cause?.Reason ?? "the journal cannot be read";
            LeadershipLogLines.StorageUnreadable(node.Log, node.Link.Id, node.Link.Self, peer, reason);
        }

        _failedAt = node.Now;

        // Where new snapshots are unreadable too, one after the other would only stall the state machine.
        if (!IsRecent(_repairedAt) && snapshots.Replace(_cause is { IsDamaged: true } ? _cause.Snapshot : null))
        {
            _repairedAt = node.Now;
        }
    }

    private bool IsRecent(TimeSpan? time) => node.Now - time < StorageRetry.Incident(node.Link.Settings.ElectionTimeoutMax);
}
