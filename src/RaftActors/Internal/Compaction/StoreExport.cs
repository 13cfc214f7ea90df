using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Snapshots;

namespace RaftActors.Internal.Compaction;

/// <summary>
/// The copy of a state on disk in the snapshot store. Such a state's periodic snapshots have no content, because the synced store stands
/// for them. A copy is written when a member or a backup needs one, or is received from the leader, and is deleted when nobody uses it.
/// </summary>
internal sealed class StoreExport(INode node)
{
    private readonly Dictionary<NodeId, Effect.SendSnapshot> _waiting = [];
    private readonly List<(LogIndex Index, Task Done)> _leases = [];
    private TimeSpan _usedUntil;
    private TimeSpan _newUntil;
    private TimeSpan _notBefore;

    /// <summary>The newest snapshot that has content; zero if none has.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>The size of the last copy that this member has written, or of a large store at its last sync.</summary>
    public long Bytes { get; set; }

    /// <summary>How long a copy is kept after its last use: several times what a reader waits before it asks again.</summary>
    public TimeSpan Grace => node.Link.Settings.SnapshotRetryInterval * 5;

    /// <summary>The core sends only its newest snapshot, so no other should follow the copy until the transfers have begun.</summary>
    public bool IsNew => node.Now < _newUntil;

    public bool MayBegin => node.Now >= _notBefore;

    /// <summary>The oldest copy that somebody may still read; null if there is none.</summary>
    public LogIndex? InUse
    {
        get
        {
            _leases.RemoveAll(static lease => lease.Done.IsCompleted);
            return _leases.Count > 0 ? _leases.Min(static lease => lease.Index)
                : Index > LogIndex.Zero && (node.Now < _usedUntil || node.Core.Peers.Any(IsReceiving)) ? Index
                : null;
        }
    }

    public bool HasWaitingPeers => _waiting.Count > 0 && node.Core.Peers.Any(IsWaiting);

    public void Use() => _usedUntil = node.Now + Grace;

    public void Lease(Task? done)
    {
        Use();
        if (done is not null)
        {
            _leases.Add((Index, done));
        }
    }

    /// <summary>True if the snapshot has content. Otherwise the peer waits for <see cref="ResumePeers"/>.</summary>
    public bool TrySend(Effect.SendSnapshot send)
    {
        _waiting.Remove(send.Peer);
        if (send.Snapshot.Last.Index == Index)
        {
            Use();
            return true;
        }

        _waiting.Add(send.Peer, send);
        return false;
    }

    public void OnStored(LogIndex index) => Index = index;

    public void OnWritten(LogIndex index)
    {
        (Index, _newUntil) = (index, node.Now + Grace);
        Use();
    }

    /// <summary>An attempt may have filled the disk, or pinned the store for long. Such attempts get a tenth of the time.</summary>
    public void OnFailed(TimeSpan took) => _notBefore = node.Now + node.Link.Settings.SnapshotRetryInterval + (took * 10);

    public void ForgetBelow(LogIndex index) => Index = Index < index ? LogIndex.Zero : Index;

    /// <summary>The core offers each waiting peer its newest snapshot again.</summary>
    public void ResumePeers()
    {
        NodeId[] peers = [.. node.Core.Peers.Where(IsWaiting).Select(static peer => peer.Id)];
        _waiting.Clear();
        foreach (NodeId peer in peers)
        {
            node.Step(new RaftInput.SnapshotSendFailed(peer));
        }
    }

    public void ShowProgress(SnapshotCaptured captured) =>
        StoreLogLines.Exporting(node.Log, node.Link.Id, node.Link.Self, captured.Index, captured.Content!.Length >> 20);

    private bool IsWaiting(PeerStatus peer) => peer.State == PeerState.InstallingSnapshot && _waiting.ContainsKey(peer.Id);

    private bool IsReceiving(PeerStatus peer) => peer.State == PeerState.InstallingSnapshot && !_waiting.ContainsKey(peer.Id);
}
