using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>
/// The copy of a state on disk in the snapshot store. Such a state's periodic snapshots have no content, because the synced store stands
/// for them. A copy is written when a member or a backup needs one, or is received from the leader, and is deleted when nobody uses it.
/// </summary>
internal sealed class StoreExport(INode node, Applying applying)
{
    private static readonly object TimerKey = new();

    private readonly List<PendingSnapshot> _requests = [];
    private readonly Dictionary<NodeId, Effect.SendSnapshot> _waiting = [];
    private readonly List<(LogIndex Index, Task Done)> _leases = [];
    private SnapshotCaptured? _captured;
    private TimeSpan _usedUntil;
    private TimeSpan _newUntil;
    private TimeSpan _notBefore;

    /// <summary>The newest snapshot that has content; zero if none has.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>The size of the last copy that this member has written, or of a large store at its last sync.</summary>
    public long Bytes { get; set; }

    /// <summary>The snapshot that is being taken is a copy.</summary>
    public bool IsWriting { get; private set; }

    /// <summary>The core sends only its newest snapshot, so no other should follow the copy until the transfers have begun.</summary>
    public bool IsNew => node.Now < _newUntil;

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

    /// <summary>How long a copy is kept after its last use: several times what a reader waits before it asks again.</summary>
    private TimeSpan Grace => node.Link.Settings.SnapshotRetryInterval * 5;

    private LogIndex Newest => node.Core.Snapshot?.Last.Index ?? LogIndex.Zero;

    public void Use() => _usedUntil = node.Now + Grace;

    /// <summary>Answers with the present copy, if that is recent enough.</summary>
    public bool TryShare(PendingSnapshot request, LogIndex after)
    {
        bool isRecent = Index > after && Index == Newest;
        if (isRecent)
        {
            Answer(request, new SnapshotCompleted(Index));
        }

        return isRecent;
    }

    public void Enqueue(PendingSnapshot request) => _requests.Add(request);

    /// <summary>True if the snapshot has content. Otherwise the peer waits for the next copy.</summary>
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

    /// <summary>Answers the requests and peers that wait, if that needs no new copy.</summary>
    /// <returns>True if a new copy is to be written now.</returns>
    public bool ServeWaiting()
    {
        _requests.RemoveAll(static request => request.IsAnswered);
        if (_requests.Count == 0 && !node.Core.Peers.Any(IsWaiting))
        {
            return false;
        }

        Watch();
        if (applying.Failure is not null || (Index == Newest && Newest == node.Core.AppliedIndex && Newest > LogIndex.Zero))
        {
            AnswerAll(applying.Failure is { } failure ? new SnapshotFailed(failure) : new SnapshotCompleted(Newest));
            return false;
        }

        // Members ask again and again after a failure. A backup is repeated by an operator, who may just have freed the disk.
        return (node.Now >= _notBefore || _requests.Exists(static r => r.UsedUntil is not null)) && node.Core.AppliedIndex >= Newest;
    }

    public void OnBegun(bool isCopy) => IsWriting = isCopy;

    public void OnCaptured(SnapshotCaptured captured)
    {
        _captured = IsWriting ? captured : null;
        Bytes = captured.StoreBytes > 0 ? captured.StoreBytes : Bytes;
    }

    public void OnEnded(SnapshotAnswer answer, TimeSpan took)
    {
        if (!IsWriting)
        {
            return;
        }

        (IsWriting, _captured) = (false, null);
        if (answer is SnapshotCompleted completed)
        {
            (Index, _newUntil) = (completed.Index, node.Now + Grace);
            Use();
        }
        else
        {
            // An attempt may have filled the disk, or pinned the store for long.
            _notBefore = node.Now + Backoff.AfterAttempt(took, node.Link.Settings.SnapshotRetryInterval);
        }

        AnswerAll(answer);
    }

    public void ForgetBelow(LogIndex index) => Index = Index < index ? LogIndex.Zero : Index;

    public void Watch()
    {
        if (!node.Timers.IsTimerActive(TimerKey))
        {
            node.Timers.StartSingleTimer(TimerKey, new ExportDue(), Grace / 2);
        }
    }

    public void ShowProgress()
    {
        if (_captured is { Written.IsCompleted: false, Content: { } content })
        {
            StoreLogLines.Exporting(node.Log, node.Link.Id, node.Link.Self, _captured.Index, content.Length >> 20);
            _requests.ForEach(request => request.OnCopied?.Invoke(content.Length));
        }
    }

    private void AnswerAll(SnapshotAnswer answer)
    {
        _requests.ForEach(request => Answer(request, answer));
        _requests.Clear();
        if (answer is SnapshotCompleted)
        {
            // The core then offers each waiting peer its newest snapshot again.
            NodeId[] peers = [.. node.Core.Peers.Where(IsWaiting).Select(static peer => peer.Id)];
            _waiting.Clear();
            Array.ForEach(peers, peer => node.Step(new RaftInput.SnapshotSendFailed(peer)));
        }
    }

    private void Answer(PendingSnapshot request, SnapshotAnswer answer)
    {
        Use();
        if (answer is SnapshotCompleted && request.UsedUntil is { } done)
        {
            _leases.Add((Index, done));
        }

        request.Answer(answer);
    }

    private bool IsWaiting(PeerStatus peer) => peer.State == PeerState.InstallingSnapshot && _waiting.ContainsKey(peer.Id);

    private bool IsReceiving(PeerStatus peer) => peer.State == PeerState.InstallingSnapshot && !_waiting.ContainsKey(peer.Id);
}
