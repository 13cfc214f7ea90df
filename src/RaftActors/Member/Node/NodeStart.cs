using Akka.Actor;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// How a node starts: it reads the journal, lets the state machine load the snapshot that the log begins behind, if it does, and makes the
/// core of both.
/// </summary>
internal sealed class NodeStart(
    INode node, NodeEnvironment environment, IActorRef self, MachineMailbox stateMachine, IActorRef snapshots,
    Lazy<SnapshotStorage> storage)
{
    private const long TailBytes = 16 << 20;

    // Enough that a short journal need not be read twice. Of a longer one the state machine and peers get the rest from the journal.
    private readonly RecoveredJournal _journal =
        new(Math.Min(node.Link.Settings.InMemoryTailBytes, TailBytes), node.Link.Settings.InMemoryTailEntries);

    private readonly TimeSpan _begin = node.Now;
    private long _journaled;
    private TimeSpan _readTime;
    private bool _isJournalRead;
    private bool _isStateMachineReady;
    private bool _supportsSnapshots;
    private bool _isVerdictRead;
    private LogIndex? _restoredTo;
    private string? _whyStateIsLost;
    private string? _whyStoreIsUnusable;
    private RaftOptions? _options;
    private Task? _diskCheck;
    private bool _isDiskChecked;
    private VetoWatch.Checked? _vetoCheck;

    /// <summary>The snapshot that the log begins behind.</summary>
    public LogIndex Snapshot { get; private set; }

    /// <inheritdoc cref="RecoveryFinished.Tail"/>
    public JournalTail? Tail { get; private set; }

    public long SnapshotBytes { get; private set; }

    /// <summary>What the state was restored from, if the newest snapshot is unusable. Zero is an empty state.</summary>
    public LogIndex? Fallback { get; private set; }

    /// <summary>
    /// This member's checkpoint, or that it was found diverged. Without snapshots and a store for them neither is recorded, because
    /// Akka's default store would create a folder for nothing.
    /// </summary>
    public VerdictRecovered Verdict { get; private set; } = new(IsStoring: false, null);

    /// <summary>The stored state is too new, or kills the process. The member starts without it, as others may need its vote.</summary>
    public ApplyFailed? Paused { get; private set; }

    public bool MayHaveUnfinishedSnapshots => _supportsSnapshots && _journal.Count > 0;

    private bool HasChosenSnapshotStore =>
        environment.Settings.SnapshotPlugin.Length > 0 || environment.SnapshotPlugin is not ("" or LogStores.SyncedLocalSnapshots);

    private bool IsOnDisk => node.Link.Status.IsOnDisk;

    /// <summary>Takes what the actors below report while the node starts.</summary>
    /// <returns>The core, when that was the last thing to wait for.</returns>
    public RaftCore? Take(object message)
    {
        switch (message)
        {
            case RecoveredEvents events:
                foreach (RaftEvent fact in events.Events)
                {
                    _journal.Add(fact);
                }

                return null;
            case RecoveryFinished finished:
                (_journaled, Tail) = (finished.Events, finished.Tail);
                _readTime = node.Now - _begin;
                _isJournalRead = true;
                return MakeCoreWhenReady();
            case StateMachineReady ready:
                _isStateMachineReady = true;
                _supportsSnapshots = ready.Traits.SupportsSnapshots;
                node.Link.Status.IsOnDisk = ready.Typed?.Store is not null;
                bool hasHash = ready.Traits.IsComparable || ready.Traits.IsTyped;
                Verdict = new(hasHash && (_supportsSnapshots || HasChosenSnapshotStore), null);
                return MakeCoreWhenReady();
            case VerdictLoaded loaded:
                if (loaded.Failure is { } failure)
                {
                    ReplicaLogLines.VerdictNotRead(node.Log, node.Link.Id, node.Link.Self, failure.GetBaseException().Message);
                }

                (_isVerdictRead, Verdict) = (true, new(IsStoring: true, loaded.Verdict, IsUnreadable: loaded.Failure is not null));
                return MakeCoreWhenReady();
            case VetoWatch.Checked check:
                _vetoCheck = check;
                return MakeCoreWhenReady();
            case DiskFinding finding:
                _options = finding.ApplyTo(_options!);
                _isDiskChecked = true;
                return MakeCoreWhenReady();
            case SnapshotFound found:
                SnapshotBytes = found.Bytes;
                if (found.WhyNotNewest is { } why)
                {
                    Fallback = found.Index;
                    LogLines.OlderSnapshot(node.Log, node.Link.Id, node.Link.Self, found.Index, why);
                }

                if (IsOnDisk && _whyStoreIsUnusable is { } trouble)
                {
                    StoreLogLines.ReplacesStore(node.Log, node.Link.Id, node.Link.Self, found.Index, trouble);
                }

                stateMachine.Tell(new RestoreSnapshot(storage, found.Index));
                return null;
            case StoreUnusable unusable:
                _whyStoreIsUnusable = unusable.Reason;
                if (!IsOnDisk && _journal.Count > 0)
                {
                    StoreLogLines.StartsInMemory(node.Log, node.Link.Id, node.Link.Self, unusable.Reason);
                }

                return MakeCoreWhenReady();
            case SnapshotsLost when IsOnDisk && _journal.Compaction!.Base.Index == LogIndex.Zero:
                Fallback = LogIndex.Zero;
                StartWithEmptyStore();
                return null;
            case SnapshotsLost lost when _journal.Compaction!.Base.Index == LogIndex.Zero:
                StorageLogLines.ReplaysWholeLog(node.Log, node.Link.Id, node.Link.Self, lost.Reason);
                Fallback = _restoredTo = LogIndex.Zero;
                return MakeCoreWhenReady();
            case SnapshotsLost lost:
                _whyStateIsLost = _whyStoreIsUnusable is null ? $"{lost.Reason}{StoreHint()}"
                    : IsOnDisk ? _whyStoreIsUnusable
                    : $"{_whyStoreIsUnusable}; {lost.Reason}";
                return MakeCoreWhenReady();
            case NoUsableSnapshot none:
                node.Fail(none.Reason, none.Cause);
                return null;
            case StateRestored restored:
                _restoredTo = restored.Index;
                return MakeCoreWhenReady();
            case ApplyFailed paused
                when _isStateMachineReady && paused is { Health: StreamHealth.NeedsUpgrade } or { Cause: CallHeldException }:
                Paused = paused;
                return MakeCoreWhenReady();
            case ApplyFailed failed:
                node.Fail(failed.Reason, failed.Cause, isOfState: true);
                return null;
            default:
                return null;
        }
    }

    private RaftCore? MakeCoreWhenReady()
    {
        if (!_isJournalRead || !_isStateMachineReady)
        {
            return null;
        }

        if (_vetoCheck is null && node.Link.FindVeto is not null && JournalUse.IsUnused(_journal.Events))
        {
            VetoWatch.Check(node, self);
            return null;
        }

        node.Link.Status.Veto = _vetoCheck?.Veto;

        // Without comparisons, nothing but a rebuild could lift a verdict.
        if (!_isVerdictRead && Verdict.IsStoring && _journal.Count > 0 && node.Link.Settings.StateCheckInterval > TimeSpan.Zero)
        {
            _ = LoadVerdictAsync().PipeTo(self, self, found => new VerdictLoaded(found, null), e => new VerdictLoaded(null, e));
            return null;
        }

        try
        {
            if (!_isDiskChecked && node.Link.CheckDisk is { } checkDisk)
            {
                _diskCheck ??= checkDisk(new(_options ??= Options(), _journal.Events))
                    .PipeTo(self, self, failure: static e => new JournalFailed(e.GetBaseException().Message, e.GetBaseException()));
                return null;
            }

            Snapshot = _journal.Compaction?.Snapshot.Last.Index ?? LogIndex.Zero;
            if (_restoredTo is null && _whyStateIsLost is null && Paused is null && TryBeginRestore())
            {
                return null;
            }

            RaftCore core = new(_options ??= Options(), _journal.Events, _restoredTo);
            if (_whyStateIsLost is { } why && !TryRebuild(core, why))
            {
                return null;
            }

            if (Paused is { Cause: not CallHeldException } && !HasOtherVoter(core))
            {
                node.Fail(Paused.Reason, Paused.Cause);
                return null;
            }

            stateMachine.Crashes?.OnRecovered(core, isLogNew: _journal.Count == 0, _options.ApplyBeforeOwnDisk);
            if (core.Founding is not null)
            {
                node.Link.OnHasData?.Invoke();
            }

            LogLines.Recovered(node.Log, node.Link.Id, node.Link.Self, _journaled, _readTime, core);
            return core;
        }
        catch (Exception e) when (e is MemberFencedException or ArgumentException)
        {
            node.Fail(e.Message, e);
        }
        catch (InvalidOperationException e)
        {
            string id = PersistenceIds.Of(node.Link.Id, node.Link.Self);
            node.Fail($"the journal of '{id}' contradicts itself: {e.Message}", e);
        }

        return null;
    }

    /// <summary>False if there is nothing to restore.</summary>
    private bool TryBeginRestore()
    {
        if (IsOnDisk && _whyStoreIsUnusable is null)
        {
            if (environment.StateDirectory is not { } root)
            {
                node.Fail("its state machine keeps its state on disk. Set raft-actors.state-directory to a folder on a durable disk", null);
                return true;
            }

            RaftCore journal = new(_options ??= Options(), _journal.Events);
            stateMachine.Tell(new OpenStore(StoreFolder.PathOf(root, node.Link.Id, node.Link.Self), journal));
        }
        else if (_journal.Compaction is { } compaction)
        {
            snapshots.Tell(new FindSnapshot(compaction));
        }
        else if (IsOnDisk)
        {
            StartWithEmptyStore();
        }

        return IsOnDisk || _journal.Compaction is not null;
    }

    private string? StoreHint() =>
        environment.StateDirectory is { } root && Directory.Exists(StoreFolder.PathOf(root, node.Link.Id, node.Link.Self))
            ? ". This stream has kept its state on disk before; if it should now, deploy a state machine that does"
            : null;

    private void StartWithEmptyStore()
    {
        if (_journal.Count > 0)
        {
            StorageLogLines.ReplaysWholeLog(node.Log, node.Link.Id, node.Link.Self, _whyStoreIsUnusable!);
        }

        stateMachine.Tell(new RestoreSnapshot(storage, LogIndex.Zero));
    }

    // Async, so that a store that cannot be created fails the task.
    private async Task<StoredVerdict?> LoadVerdictAsync() => await storage.Value.LoadVerdictAsync().ConfigureAwait(false);

    /// <summary>Term, vote and log are intact, so the member votes while it copies the state from another one.</summary>
    private bool TryRebuild(RaftCore core, string why)
    {
        if (!_supportsSnapshots || !HasOtherVoter(core))
        {
            NoUsableSnapshot none = SnapshotSearch.Unusable(_journal.Compaction!, why);
            node.Fail(none.Reason, none.Cause);
            return false;
        }

        StorageLogLines.FetchesState(node.Log, node.Link.Id, node.Link.Self, why);
        string reason = $"this member has no usable snapshot, and fetches the state as soon as another member leads: {why}";
        stateMachine.Tell(new StopMachine(StopCause.Rebuilding, reason));
        node.Link.Gate.Stream.Tell(new StateLost());
        return true;
    }

    private bool HasOtherVoter(RaftCore core) => core.Membership.Members.Any(m => m.Id != node.Link.Self && m.Kind == MemberKind.Voter);

    private RaftOptions Options()
    {
        StreamDefinition definition = node.Link.Definition;
        StreamMembership initial = definition.Join ? StreamMembership.Empty : definition.InitialMembership;
        RaftOptions options = node.Link.Settings.ToOptions(node.Link.Self, initial, environment.Randomness.Next()) with
        {
            Incarnation = environment.Randomness.Next() | 1,
            BatchRoom = PeerBody.AppendPrefixSize,
            FirstLeader = definition.FirstLeader,
            EpochTerm = Epochs.Begin(environment.Clock.Date, Term.Zero, definition.CatalogIndex),
            FoundsInEpoch = definition.StartsAtDate,
            DefersFounding = definition.Import is not null,
            FoundingFile = definition.Import is { Exists: true } ? node.Link.Status.ComparedFile ?? FoundingFile.Unread : null,
            VetoesFounding = _vetoCheck?.Veto is not null,
            ElectionOrder = node.Link.Id.Value + 1UL,
        };

        // A store must never hold an entry that its own log could still lose.
        return node.Link.Status.Tuning.ApplyTo(IsOnDisk ? options with { ApplyBeforeOwnDisk = false } : options);
    }
}
