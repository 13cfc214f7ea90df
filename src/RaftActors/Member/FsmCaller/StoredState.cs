using Akka.Actor;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The runtime's part of a state on disk. Each batch is one transaction, which also holds the applied index, the rules, the sessions and
/// the tables. For a state in memory, the calls around a batch do nothing.
/// </summary>
/// <remarks>
/// A commit costs more than most commands, and durability comes from the log. So the batch of a busy stream is held open for further
/// entries, until the interval has passed or anything else needs the state.
/// </remarks>
internal sealed class StoredState(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, IScheduler scheduler)
{
    private static readonly TimeSpan CommitInterval = TimeSpan.FromMilliseconds(50);

    private SessionRecords? _sessionRecords;
    private StorePosition _position;
    private LogRules? _storedRules;
    private TimeSpan _nextCommit;
    private ICancelable? _commitTimer;
    private bool _isHeld;

    // The last of the restored entries, if several versions of SQLite had applied those; otherwise zero.
    private LogIndex _mixedUpTo;

    /// <summary>A state on disk gets its schema with version 1.</summary>
    public bool LacksSchema => machine.Store is not null && features.Rules.Version == 0;

    public StateMove Move => field ??= new(context, machine, features, sessions, this);

    private static ReadOnlySpan<byte> RulesKey => [RecordKeys.Rules];

    public void Open(OpenStore open)
    {
        MemberStore store = machine.Store!;
        _position = new StorePosition(open.Journal.Identity, open.Journal.Incarnation, EntryId.Zero);
        string? why;
        try
        {
            store.Admit(context.Link);
            StorePosition? opened = store.TryOpen(open.Folder, open.Journal, out why);
            NoteOtherSqlite(open, opened);
            if (opened is not null && Move.IsLeftOver(StoredRules()))
            {
                why = "it is from before the move to disk";
            }
            else if (opened is { } found)
            {
                LoadRecords(found.At(found.Applied, open.Journal.Identity));
            }
        }
        catch (Exception e) when (e is InvalidDataException or StoreFailedException { IsDamage: true })
        {
            why = $"it is damaged: {(e as StoreFailedException)?.InnerException?.Message ?? e.Message}";
        }
        catch (Exception e)
        {
            machine.Fail($"{store.Description} cannot be opened", e);
            return;
        }

        if (why is not null && machine.Typed!.Movable is not null)
        {
            machine.Call(_ => Move.StartInMemory(), "the state machine could not be created");
        }

        if (!machine.HasFailed)
        {
            context.Node.Tell(why is null ? new StateRestored(machine.Applied) : new StoreUnusable($"{store.Description}: {why}"));
        }
    }

    /// <summary>Replaces the state with the content of a snapshot, or with an empty one.</summary>
    public async Task ReplaceAsync(SnapshotInfo? snapshot, Stream? content)
    {
        StorePosition position = _position.At(snapshot?.Last ?? EntryId.Zero, snapshot?.Membership.Identity ?? default);
        await machine.Store!.ReplaceAsync(position, content, OnSetAside, machine.Ending).ConfigureAwait(true);
        LoadRecords(position);
    }

    /// <summary>Puts the rules, sessions and tables of a state in memory into the open batch of its new store.</summary>
    public void TakeOver()
    {
        (_storedRules, _sessionRecords) = (null, SessionRecords.Adopt(machine.Store!, sessions.Table));
        features.State.Tables!.MoveTo(machine.Store!);
    }

    public void OnSetAside(string path) => StoreLogLines.ForeignStoreKept(context.Log, context.Id, context.NodeId, path);

    /// <summary>For committed entries: they join the batch that is held, if there is one.</summary>
    public void ContinueBatch()
    {
        if (!_isHeld)
        {
            BeginBatch();
        }

        _isHeld = false;
    }

    public void BeginBatch()
    {
        CommitHeld();
        try
        {
            if (!machine.HasFailed && machine.Store is { } store)
            {
                using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Store);
                store.BeginBatch();
            }
        }
        catch (StoreFailedException e)
        {
            machine.Fail("nothing more can be applied", e);
        }
    }

    /// <summary>
    /// True for a restored entry from a time with several versions of SQLite. It may need this one, and the next entry another. A failure
    /// loses the open batch, so without a batch for each entry no sequence of versions would get past both.
    /// </summary>
    public bool NeedsOwnBatch(LogIndex entry) => entry <= _mixedUpTo;

    public void OnApplied(EntryBatch batch)
    {
        if (machine.Store is not null || Move.IsPending)
        {
            _position = _position.At(new EntryId(batch.Term, machine.Applied), batch.Identity);
        }
    }

    /// <summary>
    /// Clients need not wait for this: if the transaction is lost, the log is applied again. After a failure it stays open and is never
    /// committed, so that further entries can be tried on the same state.
    /// </summary>
    public void CommitBatch() => EndBatch(mayHold: false);

    public void CommitHeld()
    {
        if (_isHeld)
        {
            CommitBatch();
        }
    }

    /// <summary>Before the store is copied or closed: in a batch of its own, makes it one that release 0.5.0 can open too.</summary>
    public void WriteDeferred()
    {
        if (machine is not { Store: not null, Mode.State: ApplyState.Applying } || !features.State.Tables!.HasDeferred)
        {
            return;
        }

        BeginBatch();
        machine.Call(_ => features.State.Tables.WriteDeferred(), "the names of the idempotency keys could not be written");
        CommitBatch();
    }

    /// <summary>In a batch of its own, deletes records that batches would delete only as they add others. True if there are more.</summary>
    public bool DeleteGarbage(int limit)
    {
        BeginBatch();
        bool hasMore = machine is { Store: not null, HasFailed: false }
            && (_sessionRecords!.DeleteGarbage(limit) || features.State.Tables!.DeleteGarbage(limit));
        CommitBatch();
        return hasMore;
    }

    /// <summary>A failure is recorded at once: an idle member might otherwise restart first, and trust the store again.</summary>
    public async Task SyncAsync()
    {
        try
        {
            await machine.Store!.SyncAsync().ConfigureAwait(false);
        }
        catch (StoreFailedException)
        {
            context.Self.Tell(new CheckStore());
            throw;
        }
    }

    /// <summary>For failures outside of a batch: in a query, or in the engine's background work.</summary>
    public void Check()
    {
        if (!machine.HasFailed && machine.Store?.Failure is { } failure)
        {
            machine.Fail("nothing more can be applied", failure);
        }
    }

    public WrongKindOfStateException WrongKindOfState() => new(isMachineOnDisk: machine.Store is not null);

    /// <summary>Ends the batch after its last entry. Its transaction is committed, or held open for further entries.</summary>
    public void EndBatch(bool mayHold = true)
    {
        _isHeld = false;
        if (machine.Store is not { } store || machine.HasFailed)
        {
            return;
        }

        try
        {
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Store);

            // Not only for a commit, because the tables delete a bounded amount of garbage each time.
            features.State.Tables!.Flush();
            if (!ReferenceEquals(features.Rules, _storedRules))
            {
                // Their raise may have been large, so it is not held.
                store.Put(RulesKey, (_storedRules = features.Rules).Encode());
            }
            else if (mayHold && store.MayHoldBatch && TryScheduleCommit())
            {
                _isHeld = true;
                return;
            }

            Invariant.That(_position.Applied.Index == machine.Applied, $"The state at {machine.Applied} would be stored as {_position}.");
            _commitTimer?.Cancel();
            _sessionRecords!.Flush(sessions.Table);
            store.CommitBatch(_position with { HasDeferredRecords = features.State.Tables!.HasDeferred });
            (_commitTimer, _nextCommit) = (null, context.Clock.Now + CommitInterval);
            Move.OnCommitted();
        }
        catch (StoreFailedException e)
        {
            machine.Fail($"committing the entries up to {machine.Applied} failed", e);
        }
    }

    private void NoteOtherSqlite(OpenStore open, StorePosition? opened)
    {
        if (machine.Store!.Machine is not IStateInSqlite sqlite)
        {
            return;
        }

        context.Link.Status.HasChangedSqlite |= sqlite.PreviousSqlite is not null;
        if (RestoredEntries.In(open.Folder) is { } restored
            && restored.WarningFor(open.Journal, opened?.Applied.Index, sqlite.SqliteVersion) is { } warning)
        {
            _mixedUpTo = restored.HasSeveralVersions ? restored.Last : LogIndex.Zero;
            context.Link.Status.RestoreWarning = warning;
            BackupLogLines.OtherSqlite(context.Log, context.Id, context.NodeId, warning);
        }
    }

    /// <summary>False if it is due now.</summary>
    private bool TryScheduleCommit()
    {
        if (_nextCommit - context.Clock.Now is not { Ticks: > 0 } delay)
        {
            return false;
        }

        try
        {
            _commitTimer ??= scheduler.Advanced.ScheduleOnceCancelable(delay, () => context.Self.Tell(new CheckStore()));
            return true;
        }
        catch (SchedulerException)
        {
            // The actor system is terminating.
            return false;
        }
    }

    private LogRules StoredRules() => machine.Store!.Get(RulesKey) is not { } bytes
        ? LogRules.None
        : LogRules.Decode(bytes) ?? throw new InvalidDataException("its version record is damaged");

    private void LoadRecords(StorePosition position)
    {
        _storedRules = StoredRules();
        features.State.Rules.Restore(_storedRules, position.Applied.Index);
        _sessionRecords = new SessionRecords(machine.Store!);
        sessions.Restore(_sessionRecords.Load(), position.Applied.Index);
        features.State.Tables!.Open(machine.Store!, position.Applied.Index);
        features.Publish();
        (_position, machine.Applied) = (position, position.Applied.Index);
    }
}
