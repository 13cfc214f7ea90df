using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>
/// When a snapshot is taken, and which older ones may go. The state machine's actor writes its state, the snapshot actor completes the
/// snapshot, and the journal records the log's new beginning; each reports here.
/// </summary>
internal sealed class SnapshotSchedule(
    INode node,
    Applying applying,
    MachineView machine,
    MachineMailbox stateMachine,
    IActorRef snapshots,
    Lazy<SnapshotStorage> storage,
    RaftRandomness randomness,
    ILogHolder holder)
{
    private static readonly object IntervalKey = new();

    private readonly List<PendingSnapshot> _requests = [];
    private readonly SnapshotThresholds _thresholds = new(node, applying, machine, randomness);
    private readonly SnapshotTrouble _trouble = new(node);

    // What the state machine was told to load and has not: its blocks are read while it loads.
    private readonly Queue<LogIndex> _loading = new();
    private LogIndex? _startedFrom;
    private LogIndex _previous;
    private LogIndex _recorded;
    private LogIndex _keptFrom;
    private LogIndex _underWay;
    private TimeSpan _begunAt;
    private SnapshotCaptured? _captured;
    private bool _isTaking;
    private bool _isUnsupported;
    private bool _isRewriting;
    private bool _isMoveUnsaved;
    private bool _isHeld;

    // Null while the state is in memory.
    private StoreExport? _export;

    /// <summary>The newest snapshot is damaged: the log has to stay until there is another one.</summary>
    public bool IsNewestUnusable { get; private set; }

    /// <summary>The beginning of the log that the journal has recorded.</summary>
    public LogIndex RecordedBase { get; private set; }

    /// <summary>Where a replay can start: the newest snapshot, or if that is damaged, what this member has started from.</summary>
    public LogIndex Usable => IsNewestUnusable && _startedFrom >= node.Core.LogBase.Index ? _startedFrom.Value : Newest;

    private StreamSettings Settings => node.Link.Settings;

    private LogIndex Newest => node.Core.Snapshot?.Last.Index ?? LogIndex.Zero;

    /// <summary>The node runs. Parts that a crash or a full disk may have left of a snapshot go before a new one is begun.</summary>
    public void Start(LogIndex snapshot, long bytes, LogIndex? fallback, bool mayHaveUnfinished)
    {
        _previous = _recorded = snapshot;
        RecordedBase = node.Core.LogBase.Index;
        ExtendTransfers();
        _thresholds.StateBytes = bytes;
        _export = node.Link.Status.IsOnDisk ? new StoreExport(node, applying) : null;
        (IsNewestUnusable, _startedFrom) = (fallback is not null, fallback);
        _thresholds.Restart();
        if (Settings.SnapshotInterval > TimeSpan.Zero)
        {
            node.Timers.StartPeriodicTimer(IntervalKey, new SnapshotDue(), Settings.SnapshotInterval);
        }

        if (mayHaveUnfinished)
        {
            _isTaking = true;
            snapshots.Tell(new DeleteUnfinishedSnapshots(Newest, IsOnDisk: _export is not null));
            _export?.Watch();
        }
    }

    public void Take(PendingSnapshot request)
    {
        LogIndex applied = node.Core.AppliedIndex;
        if (_isUnsupported)
        {
            request.Answer(new SnapshotFailed("the state machine does not support snapshots"));
        }
        else if (applying.Failure is { } failure)
        {
            request.Answer(new SnapshotFailed(failure));
        }
        else if (applying.WhyUnchecked is { } why && node.Core.Leader.IsNone && applied != Newest)
        {
            request.Answer(new SnapshotFailed(why));
        }
        else if (_export is not null && request.ContentAfter is { } after && applied > LogIndex.Zero)
        {
            if (_isTaking || !_export.TryShare(request, after))
            {
                _export.Enqueue(request);
                ContinueExports();
            }
        }
        else if (applied == Newest && !_isTaking && applying.IsApplying)
        {
            // The newest snapshot may lack a write that this caller has seen acknowledged.
            _requests.Add(request);
        }
        else if (applied == Newest && !_isTaking && IsNewestUnusable && _export is null)
        {
            // Nothing else replaces it while the stream is idle, and a backup would go on to read it.
            _requests.Add(request);
            Begin(isRewriting: true);
        }
        else if (applied == Newest && !_isTaking)
        {
            request.Answer(applied == LogIndex.Zero ? new SnapshotFailed("nothing is applied yet") : new SnapshotCompleted(applied));
        }
        else
        {
            _requests.Add(request);
            Begin();
        }
    }

    /// <summary>The core wants a peer to get the newest snapshot.</summary>
    public void Send(Effect.SendSnapshot send)
    {
        if (_export?.TrySend(send) != false)
        {
            snapshots.Tell(send);
        }
        else
        {
            ContinueExports();
        }
    }

    /// <summary>A follower needs a snapshot that the newest cannot stand in for.</summary>
    /// <param name="damaged">The snapshot whose stored bytes are known to be wrong, if any.</param>
    /// <returns>True when one is being taken now.</returns>
    public bool Replace(LogIndex? damaged)
    {
        IsNewestUnusable |= damaged == Newest && _export is null;
        if (damaged is { } index)
        {
            _export?.ForgetBelow(index.Next);
        }

        if (!_isTaking && (node.Core.AppliedIndex > Newest || IsNewestUnusable))
        {
            // A quorum may need that follower, and then nothing more is applied until it has the snapshot. Writing over a snapshot is
            // not atomic, so only a damaged one is treated like that.
            Begin(isRewriting: node.Core.AppliedIndex == Newest);
            return _isTaking;
        }

        return false;
    }

    /// <summary>Repeats a failed attempt now and then. Returns why snapshots or copies do not get done; null if they do.</summary>
    public string? Review(StallCheck check)
    {
        if (_trouble.IsRetryDue(out bool isCopy) && node.Core.AppliedIndex >= Newest && _export?.InUse is null)
        {
            Begin(isRewriting: isCopy && node.Core.AppliedIndex == Newest, isExport: isCopy);
            _export?.Watch();
        }

        return _trouble.Describe(check);
    }

    /// <summary>Called when more is applied.</summary>
    public void TakeWhenDue()
    {
        RetakeWhenIdle();
        long since = node.Core.CountEntries(Newest, node.Core.AppliedIndex);
        _thresholds.WarnOfLongLog(since);
        if (since > 0 && (IsNewestUnusable || _isMoveUnsaved || applying.SnapshotMismatch is not null || _thresholds.IsDue(since))
            && !_trouble.IsPaused && _export is not { IsNew: true })
        {
            Begin();
        }
    }

    /// <summary>
    /// Called when more of the log is on disk. With apply-before-own-disk, a leader's state machine may be ahead of its own disk: what was
    /// saved becomes a snapshot when the log is there too.
    /// </summary>
    public void OnDurable()
    {
        if (_captured is { } captured)
        {
            Finish(captured);
        }
    }

    /// <summary>The core has got a snapshot from the leader.</summary>
    public void Restore(SnapshotInfo snapshot)
    {
        if (applying.HasStopped)
        {
            // It would never be loaded, and keep every later snapshot from being deleted.
            return;
        }

        applying.SkipToSnapshot();
        _loading.Enqueue(snapshot.Last.Index);
        stateMachine.Tell(new RestoreSnapshot(storage, snapshot.Last.Index));
    }

    public void OnReport(ISnapshotReport report)
    {
        switch (report)
        {
            case SnapshotCaptured captured:
                Finish(captured);
                break;
            case SnapshotOnDisk onDisk:
                OnDisk(onDisk);
                break;
            case SnapshotNotTaken notTaken:
                OnNotTaken(notTaken);
                break;
            case SnapshotsDeleted deleted:
                OnDeleted(deleted);
                break;
            case StateMoved:
                OnMoved();
                break;
            case ExportDue:
                OnExportDue();
                break;
            case CompactionOnDisk onDisk:
                OnCompacted(onDisk.Compaction);
                break;
            case SnapshotDue when node.Core.AppliedIndex > Newest:
                Begin();
                break;
            case SnapshotRetry:
                _trouble.EndPause();
                TakeWhenDue();
                break;
            case BlockMessageReceived received when node.Core.Membership.Find(received.From) is not null || received.Message is StateBlock:
                // Only members may read the state. A block is taken only from the one that was asked.
                _export?.Use();
                snapshots.Tell(received);
                break;
            case SendBlockMessage send:
                node.Link.Gate.Channels?.GetValueOrDefault(send.To)?.Tell(
                    new ReplicaEnvelope(node.Link.Self, node.Core.Term, send.Message));
                break;
            case SnapshotsRestarted:
                ExtendTransfers();
                End(new SnapshotFailed("the actor that takes it was restarted"));
                foreach (PeerStatus peer in node.Core.Peers.Where(p => p.State == PeerState.InstallingSnapshot).ToArray())
                {
                    node.Step(new RaftInput.SnapshotSendFailed(peer.Id));
                }

                break;
        }
    }

    /// <summary>The state machine has loaded a snapshot.</summary>
    public void OnRestored(StateRestored restored)
    {
        LogIndex index = restored.Index;
        _thresholds.OnRestored(restored.Bytes);
        _trouble.Forget(copies: true);
        node.Publish(new StreamSnapshotInstalled(node.Link.Id, node.Link.Self, index));
        stateMachine.Tell(new TellObserver(o => o.OnSnapshotInstalled(index)));
        LogLines.SnapshotInstalled(node.Log, node.Link.Id, node.Link.Self, index);
        bool heldBack = _loading.TryPeek(out LogIndex oldest) && oldest < _keptFrom;
        while (_loading.TryPeek(out LogIndex loading) && loading <= index)
        {
            _loading.Dequeue();
        }

        if (heldBack)
        {
            Prune();
        }
    }

    /// <summary>Takes what has waited for the check of the replay, if that has ended.</summary>
    public void OnReplayChecked()
    {
        if (_isHeld && applying.WhyUnchecked is null && !_isTaking)
        {
            _isHeld = false;
            Continue();
        }
    }

    /// <summary>Gives up the previous snapshot, and deletes those that were still in use at the last compaction.</summary>
    public void PruneFallback()
    {
        if (!IsNewestUnusable && _recorded == Newest && Newest > LogIndex.Zero)
        {
            (_previous, _keptFrom) = (_previous < _recorded ? LogIndex.Zero : _previous, _recorded);
            Prune();
        }
    }

    /// <summary>The state machine applies and saves nothing any more.</summary>
    public void OnStateMachineFailed()
    {
        _loading.Clear();
        RetakeWhenIdle();
    }

    /// <summary>The snapshot that is being taken comes to this end.</summary>
    public void End(SnapshotAnswer answer)
    {
        _isTaking = false;
        _captured = null;
        _underWay = LogIndex.Zero;
        _trouble.OnEnded(answer, _export is { IsWriting: true });
        _export?.OnEnded(answer, node.Now - _begunAt);
        foreach (PendingSnapshot request in _requests)
        {
            request.Answer(answer);
        }

        _requests.Clear();
    }

    private void OnDeleted(SnapshotsDeleted deleted)
    {
        _isTaking = false;
        if (deleted.WithContent is { } index && index == Newest)
        {
            _export?.OnStored(index);
        }

        Continue();
    }

    /// <summary>The snapshot of the state in memory is only in the way now, so the next one is due at once.</summary>
    private void OnMoved()
    {
        (_export, _isUnsupported) = (new StoreExport(node, applying), false);
        _trouble.EndPause();
        (_isMoveUnsaved, applying.SnapshotMismatch) = (_loading.Count == 0, null);
        if (_loading.Count > 0)
        {
            // The move has come with the leader's copy, which has to be deleted in time.
            _export.Watch();
        }

        // A snapshot that is under way may have no content now.
        Continue();
    }

    private void Continue()
    {
        Retake();
        ContinueExports();
        TakeWhenDue();
    }

    private void RetakeWhenIdle()
    {
        if (_requests.Count > 0 && !_isTaking && !_isHeld)
        {
            Retake();
        }
    }

    private void Retake()
    {
        PendingSnapshot[] waiting = [.. _requests];
        _requests.Clear();
        Array.ForEach(waiting, Take);
    }

    /// <summary>Begins what had to wait for the previous snapshot.</summary>
    private void ContinueExports()
    {
        if (!_isTaking && _export?.ServeWaiting() == true)
        {
            Begin(isRewriting: node.Core.AppliedIndex == Newest, isExport: true);
        }
    }

    private void OnExportDue()
    {
        _export!.ShowProgress();
        ContinueExports();
        TakeWhenDue();
        if (_isTaking || _export.InUse is not null || (node.Core.AppliedIndex < Newest && applying.Failure is null))
        {
            _export.Watch();
        }
        else if (applying.Failure is null)
        {
            // After a failure, the next start may need the copy. No snapshot begins meanwhile, because it might have the same index.
            _isTaking = true;
            LogIndex? kept = holder.NeedsBaseSnapshot ? node.Core.LogBase.Index : null;
            _export.ForgetBelow(kept == Newest ? Newest : Newest.Next);
            snapshots.Tell(new DeleteExports(Newest.Next, kept));
        }
    }

    private void ExtendTransfers()
    {
        if (holder.Extension is { } extension)
        {
            snapshots.Tell(extension);
        }
    }

    private void Begin(bool isRewriting = false, bool isExport = false)
    {
        _isHeld |= applying.WhyUnchecked is not null;
        if (_isTaking || _isUnsupported || applying.Failure is not null || applying.WhyUnchecked is not null)
        {
            return;
        }

        (_isTaking, _isMoveUnsaved) = (true, false);
        _begunAt = node.Now;
        holder.Prepare();
        int blockBytes = Settings.SnapshotBlockBytes;
        _isRewriting = isRewriting;
        _export?.OnBegun(isExport);
        LogIndex covered = isRewriting ? Newest.Previous : Newest;
        stateMachine.Tell(
            new CaptureSnapshot(covered, index => new SnapshotWriteStream(storage.Value, index, blockBytes)) { IsExport = isExport });
    }

    private void Finish(SnapshotCaptured captured)
    {
        _captured = null;
        if (captured.Index > Newest && captured.Index > node.Core.DurableIndex)
        {
            _captured = captured;
            return;
        }

        bool mayRewrite = _isRewriting && (IsNewestUnusable || _export is { IsWriting: true });
        bool isOutdated = captured.Index < Newest || (captured.Index == Newest && !mayRewrite);
        if (isOutdated || node.Core.DescribeSnapshot(captured.Index) is not { } info)
        {
            End(new SnapshotFailed("the leader's snapshot came first"));
            return;
        }

        _thresholds.Restart();
        _trouble.OnWriting(captured);
        _export?.OnCaptured(captured);
        snapshots.Tell(new FinishSnapshot(info, captured.Content, captured.Written));
    }

    private void OnDisk(SnapshotOnDisk onDisk)
    {
        applying.SnapshotMismatch = null;
        if (_export is { IsWriting: true })
        {
            _export.Bytes = onDisk.Bytes;
        }

        if (_isRewriting && onDisk.Info.Last.Index == Newest)
        {
            IsNewestUnusable = false;
            node.Step(new RaftInput.SnapshotTaken(onDisk.Info) { Bytes = onDisk.Bytes });
            End(new SnapshotCompleted(Newest));
            return;
        }

        _previous = Newest;
        _underWay = onDisk.Info.Last.Index;
        _thresholds.StateBytes = onDisk.Bytes;
        holder.Compact(
            new RaftInput.SnapshotTaken(onDisk.Info) { Bytes = _export?.Bytes ?? onDisk.Bytes, IsDiskLow = node.Link.Resources.IsLow });
        if (node.Core.Snapshot?.Last != onDisk.Info.Last)
        {
            End(new SnapshotFailed("the leader's snapshot came first"));
        }
    }

    private void OnNotTaken(SnapshotNotTaken notTaken)
    {
        _trouble.OnNotTaken(notTaken, _export is { IsWriting: true }, node.Now - _begunAt);
        End(new SnapshotFailed(notTaken.Reason) { IsNothingNew = notTaken is { Cause: null, Never: false } });
        _isUnsupported |= notTaken.Never;
        if (notTaken.Cause is SnapshotMismatchException mismatch)
        {
            applying.SnapshotMismatch = $"no snapshot is taken and the log is kept: {mismatch.Message}";
        }

        if (notTaken is { Never: false, Cause: { } cause and not NotFinalizedException })
        {
            LogLines.SnapshotNotTaken(node.Log, cause, node.Link.Id, node.Link.Self, notTaken.Reason);
        }
    }

    /// <summary>
    /// The older snapshot goes only now. It stays when the log still reaches back to it, for the case that the new one turns out to be
    /// damaged.
    /// </summary>
    private void OnCompacted(LogCompacted compaction)
    {
        LogIndex index = compaction.Snapshot.Last.Index;
        IsNewestUnusable = false;
        if (index != _underWay && index > _recorded)
        {
            // The snapshot is the leader's. After a rebuild, the own ones before it are no fallback.
            _previous = LogIndex.Zero;
            _export?.OnStored(index);
            _export?.Watch();
        }

        (_recorded, RecordedBase) = (index, compaction.Base.Index);
        _keptFrom = _export is null && _previous > LogIndex.Zero && _previous >= compaction.Base.Index ? _previous : index;
        Prune();
        if (index != _underWay)
        {
            return;
        }

        holder.OnCompacted(compaction.Base.Index);
        long bytes = _thresholds.StateBytes;
        LogLines.SnapshotTaken(node.Log, node.Link.Id, node.Link.Self, compaction, bytes);
        node.Publish(new StreamSnapshotTaken(node.Link.Id, node.Link.Self, index, bytes));
        RaftMeter.SnapshotTaken(node.Link, node.Now - _begunAt, bytes);
        stateMachine.Tell(new TellObserver(o => o.OnSnapshotTaken(index, bytes)));
        End(new SnapshotCompleted(index));

        // Much may have been applied while it was taken.
        ContinueExports();
        TakeWhenDue();
    }

    /// <summary>
    /// A newer snapshot may come while the state machine is still at an older one, which it must be able to read to the end.
    /// </summary>
    private void Prune()
    {
        LogIndex below = _loading.TryPeek(out LogIndex loading) ? LogIndex.Min(loading, _keptFrom) : _keptFrom;
        below = LogIndex.Min(below, _export?.InUse ?? below);
        _export?.ForgetBelow(below);
        snapshots.Tell(new PruneSnapshots(below, holder.NeedsBaseSnapshot ? node.Core.LogBase.Index : null, _recorded));
    }
}
