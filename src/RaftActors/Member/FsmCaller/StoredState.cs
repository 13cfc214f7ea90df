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
    /// <summary>How long after a commit further batches may be held in one open transaction before that is committed too.</summary>
    private static readonly TimeSpan CommitInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Reads and writes the client sessions in the store; null until a store is opened or taken over.</summary>
    private SessionRecords? _sessionRecords;

    /// <summary>
    /// What the next commit writes to the store beside the data: the last applied entry, and the ids of the stream and of this member's
    /// journal (its incarnation). By those, a restart checks that the store belongs to the journal, and knows where to continue.
    /// </summary>
    private StorePosition _position;

    /// <summary>
    /// The log rules, such as the version, that were last read from or written to the store. A batch writes the current rules if they are
    /// another object; null forces that.
    /// </summary>
    private LogRules? _storedRules;

    /// <summary>Until when a batch may be held open: the time of the last commit plus <see cref="CommitInterval"/>.</summary>
    private TimeSpan _nextCommitAt;

    /// <summary>
    /// The timer that has the held batch committed at <see cref="_nextCommitAt"/>; null if no batch was held since the last commit.
    /// </summary>
    private ICancelable? _commitTimer;

    /// <summary>True while the store's transaction is left open between messages, so that further entries can join it.</summary>
    private bool _isBatchHeld;

    /// <summary>
    /// The last entry that was restored from a backup, if several versions of SQLite had applied those entries; otherwise zero. Each entry
    /// up to it is committed in a transaction of its own, because it may need another version than its neighbor.
    /// </summary>
    private LogIndex _mixedSqliteUpTo;

    /// <summary>
    /// True if the state is on disk, and its schema has not been created yet. The entry that raises the version to 1 creates it.
    /// </summary>
    public bool LacksSchema => machine.Store is not null && features.Rules.Version == 0;

    /// <summary>Moves a state from memory to disk, when a version raise replaces the application's class in memory.</summary>
    public StateMove Move => field ??= new(context, machine, features, sessions, this);

    /// <summary>The key of the store's record that holds the log rules, such as the effective version.</summary>
    private static ReadOnlySpan<byte> RulesKey => [RecordKeys.Rules];

    /// <summary>
    /// Opens the state on disk when the member starts, and loads the runtime's records from it. The node is told the index that the store
    /// has applied, or why the store cannot be used, such as damage. Any other error stops the state machine.
    /// </summary>
    public void Open(OpenStore open)
    {
        MemberStore store = machine.Store!;
        _position = new StorePosition(open.Journal.Identity, open.Journal.Incarnation, EntryId.Zero);
        string? whyUnusable;
        try
        {
            store.Admit(context.Link);
            StorePosition? opened = store.TryOpen(open.Folder, open.Journal, out whyUnusable);
            NoteOtherSqlite(open, opened);
            if (opened is not null && Move.IsLeftOver(StoredRules()))
            {
                whyUnusable = "it is from before the move to disk";
            }
            else if (opened is { } found)
            {
                LoadRecords(found.At(found.Applied, open.Journal.Identity));
            }
        }
        catch (Exception e) when (e is InvalidDataException or StoreFailedException { IsDamage: true })
        {
            whyUnusable = $"it is damaged: {(e as StoreFailedException)?.InnerException?.Message ?? e.Message}";
        }
        catch (Exception e)
        {
            machine.Fail($"{store.Description} cannot be opened", e);
            return;
        }

        if (whyUnusable is not null && machine.Typed!.Movable is not null)
        {
            machine.Call(_ => Move.StartInMemory(), "the state machine could not be created");
        }

        if (!machine.HasFailed)
        {
            context.Node.Tell(
                whyUnusable is null ? new StateRestored(machine.Applied) : new StoreUnusable($"{store.Description}: {whyUnusable}"));
        }
    }

    /// <summary>
    /// Replaces the state on disk with the content of a snapshot, or with an empty state if there is none, and reloads the runtime's
    /// records.
    /// </summary>
    public async Task ReplaceAsync(SnapshotInfo? snapshot, Stream? content)
    {
        StorePosition position = _position.At(snapshot?.Last ?? EntryId.Zero, snapshot?.Membership.Identity ?? default);
        await machine.Store!.ReplaceAsync(position, content, OnSetAside, machine.Ending).ConfigureAwait(true);
        LoadRecords(position);
    }

    /// <summary>
    /// Puts the runtime's own state (the log's rules, the sessions, and tables such as timers) into the open transaction of a new store.
    /// Called when a new version of the application moves its state from memory to disk.
    /// </summary>
    public void TakeOver()
    {
        _sessionRecords = SessionRecords.Adopt(machine.Store!, sessions.Table);
        _storedRules = null;
        features.State.Tables!.MoveTo(machine.Store!);
    }

    /// <summary>
    /// Logs that an existing store, which does not belong to this member's journal, was moved to this path instead of being deleted.
    /// </summary>
    public void OnSetAside(string path) => StoreLogLines.ForeignStoreKept(context.Log, context.Id, context.NodeId, path);

    /// <summary>Prepares the store for newly committed entries. They join the transaction that is held open, or begin a new one.</summary>
    public void ContinueBatch()
    {
        if (!_isBatchHeld)
        {
            BeginBatch();
        }

        _isBatchHeld = false;
    }

    /// <summary>
    /// Begins a new transaction in the store, after committing one that is held open. A failure of the store stops the state machine.
    /// </summary>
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
    /// True if an entry has to be committed in a transaction of its own, because it was restored from a time with several versions of
    /// SQLite. It may need one version, and the next entry another. A failure loses the open transaction, so no sequence of versions would
    /// get past both entries if they shared one.
    /// </summary>
    public bool NeedsOwnBatch(LogIndex entry) => entry <= _mixedSqliteUpTo;

    /// <summary>
    /// Notes the last applied entry, which the next commit writes to the store so that a restart continues after it. Does nothing for a
    /// state in memory, unless that may move to disk.
    /// </summary>
    public void OnApplied(EntryBatch batch)
    {
        if (machine.Store is not null || Move.IsPending)
        {
            _position = _position.At(new EntryId(batch.Term, machine.Applied), batch.Identity);
        }
    }

    /// <summary>
    /// Commits the open transaction now. Clients need not wait for a commit: if the transaction is lost, the log is applied again. After a
    /// failure of the state machine it stays open and is never committed, so that further entries can be tried on the same state.
    /// </summary>
    public void CommitBatch() => EndBatch(mayHold: false);

    /// <summary>
    /// Commits the transaction that is held open for further entries, if there is one, so that others see the applied state.
    /// </summary>
    public void CommitHeld()
    {
        if (_isBatchHeld)
        {
            CommitBatch();
        }
    }

    /// <summary>
    /// Writes the names of idempotency keys that are kept only in memory, in a transaction of its own. Called before the store is copied or
    /// closed, so that whoever opens it next need not derive them.
    /// </summary>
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

    /// <summary>
    /// Deletes a limited number of obsolete records of the sessions and tables, in a transaction of its own. Ordinary batches delete those
    /// only as they add others. Returns true if more remain.
    /// </summary>
    public bool DeleteGarbage(int limit)
    {
        BeginBatch();
        bool hasMore = machine is { Store: not null, HasFailed: false }
            && (_sessionRecords!.DeleteGarbage(limit) || features.State.Tables!.DeleteGarbage(limit));
        CommitBatch();
        return hasMore;
    }

    /// <summary>
    /// Makes the store's committed content durable. A failure is also sent to the mailbox at once, because an idle member might otherwise
    /// restart first, and trust the store again.
    /// </summary>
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

    /// <summary>
    /// Stops the state machine if the store has failed outside of a batch: in a query, or in the engine's background work.
    /// </summary>
    public void Check()
    {
        if (!machine.HasFailed && machine.Store?.Failure is { } failure)
        {
            machine.Fail("nothing more can be applied", failure);
        }
    }

    /// <summary>
    /// Creates the error for a log or snapshot that was written for the other kind of state, in memory or on disk, than this state machine
    /// has.
    /// </summary>
    public WrongKindOfStateException WrongKindOfState() => new(isMachineOnDisk: machine.Store is not null);

    /// <summary>
    /// Ends a batch after its last entry. The transaction is held open for further entries if <paramref name="mayHold"/> and the store
    /// allow it, and the commit interval has not passed. Otherwise it is committed.
    /// </summary>
    public void EndBatch(bool mayHold = true)
    {
        _isBatchHeld = false;
        if (machine.Store is not { } store || machine.HasFailed)
        {
            return;
        }

        try
        {
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Store);

            // A held batch is flushed too, because the tables delete only a bounded amount of garbage with each flush.
            features.State.Tables!.Flush();
            if (!ReferenceEquals(features.Rules, _storedRules))
            {
                // The version raise that changed the rules may have written a lot, so this batch is not held.
                _storedRules = features.Rules;
                store.Put(RulesKey, _storedRules.Encode());
            }
            else if (mayHold && store.MayHoldBatch && TryScheduleCommit())
            {
                _isBatchHeld = true;
                return;
            }

            CommitTransaction(store);
        }
        catch (StoreFailedException e)
        {
            machine.Fail($"committing the entries up to {machine.Applied} failed", e);
        }
    }

    /// <summary>Commits the open transaction with the sessions and the applied position, and starts the next commit interval.</summary>
    private void CommitTransaction(MemberStore store)
    {
        Invariant.That(_position.Applied.Index == machine.Applied, $"The state at {machine.Applied} would be stored as {_position}.");
        _commitTimer?.Cancel();
        _sessionRecords!.Flush(sessions.Table);
        store.CommitBatch(_position with { HasDeferredRecords = features.State.Tables!.HasDeferred });
        _commitTimer = null;
        _nextCommitAt = context.Clock.Now + CommitInterval;
        Move.OnCommitted();
    }

    /// <summary>
    /// Records in the status whether another version of SQLite wrote this store, and warns if entries that were restored from a backup had
    /// been applied by another version.
    /// </summary>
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
            _mixedSqliteUpTo = restored.HasSeveralVersions ? restored.Last : LogIndex.Zero;
            context.Link.Status.RestoreWarning = warning;
            BackupLogLines.OtherSqlite(context.Log, context.Id, context.NodeId, warning);
        }
    }

    /// <summary>
    /// Ensures that a timer will have the held batch committed at the end of the interval. Returns false if the batch must be committed
    /// now, because the interval has passed or no timer can be set.
    /// </summary>
    private bool TryScheduleCommit()
    {
        TimeSpan delay = _nextCommitAt - context.Clock.Now;
        if (delay <= TimeSpan.Zero)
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

    /// <summary>Reads the log rules from the store. A new store has none, and a record that cannot be decoded counts as damage.</summary>
    private LogRules StoredRules() => machine.Store!.Get(RulesKey) is not { } bytes
        ? LogRules.None
        : LogRules.Decode(bytes) ?? throw new InvalidDataException("its version record is damaged");

    /// <summary>
    /// Loads the runtime's rules, sessions and tables from a store that was just opened or replaced, and adopts its applied index.
    /// </summary>
    private void LoadRecords(StorePosition position)
    {
        _storedRules = StoredRules();
        features.State.Rules.Restore(_storedRules, position.Applied.Index);
        _sessionRecords = new SessionRecords(machine.Store!);
        sessions.Restore(_sessionRecords.Load(), position.Applied.Index);
        features.State.Tables!.Open(machine.Store!, position.Applied.Index);
        features.Publish();
        _position = position;
        machine.Applied = position.Applied.Index;
    }
}
