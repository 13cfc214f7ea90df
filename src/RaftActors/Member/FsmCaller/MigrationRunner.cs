using Akka.Actor;
using RaftActors.Features.Comparison;
using RaftActors.Features.Migrations;
using RaftActors.Features.Versions;
using RaftActors.Hashing;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Runs the application's migrations. A <see cref="MigrationAttempt"/> runs before its raise is in the log, and is kept or undone when the
/// log shows what follows. Meanwhile nothing may save, hash or query the state, so reads go to a <see cref="StandIn"/>.
/// </summary>
internal sealed class MigrationRunner(
    CallerContext context, GuardedMachine machine, MachineFeatures features, StoredState stored, CommandRunner commands)
{
    // Entries that arrived during the attempt and change no state. They wait, because their transaction would commit the attempt too.
    private readonly List<ApplyRun> _passed = [];
    private StandIn? _standIn;

    private IMigrationStore? Store => (machine.Store ?? machine.Typed?.Movable?.Store)?.Queries as IMigrationStore;

    public void Begin(MigrationAttempt attempt)
    {
        bool isWanted = !attempt.IsCancelled;
        if (isWanted)
        {
            stored.BeginBatch();
        }

        if (!isWanted || machine.HasFailed)
        {
            OnClosed();
            return;
        }

        _standIn = stored.LacksSchema ? null : StandIn.Prepare(context, machine, LeavesMemoryAlone(attempt));
        context.Node.Tell(new StandInChanged(_standIn));
        Witness? before = TryHash(machine.Store);
        bool changesMemory = machine.Store is null && !LeavesMemoryAlone(attempt);
        if (changesMemory)
        {
            machine.Replays.RememberState();
        }

        machine.Enter(machine.Mode.BeginMigration(attempt, changesMemory));
        if (Run(attempt) is not { } failure)
        {
            features.State.Post(new MigrationRan(null, before is { } origin ? ResultOf(attempt, origin) : null));
            machine.Enter(machine.Mode.AwaitRaise());
            return;
        }

        if (!attempt.IsCancelled)
        {
            Exception cause = machine.Store?.Failure ?? failure;
            MigrationLogLines.Failed(context.Log, cause, context.Id, context.NodeId, attempt.Version);
            features.State.Post(new MigrationRan(CommandFailure.Summarize(cause, machine.Explain(cause))));
            features.Report();
        }

        Undo(attempt, hasThrown: true);
    }

    /// <summary>Undoes the attempt, unless it has ended already.</summary>
    public void Cancel(MigrationAttempt attempt)
    {
        if (attempt == machine.Mode.Migration)
        {
            Undo(attempt);
        }
    }

    /// <summary>Takes entries or a snapshot that decide about the open attempt. False for other messages, or without an attempt.</summary>
    public bool TryTake(object message)
    {
        if (machine.Mode.Migration is not { } attempt || message is not (ApplyRuns or RestoreSnapshot))
        {
            return false;
        }

        IReadOnlyList<ApplyRun> runs = (message as ApplyRuns)?.Runs ?? [];
        ApplyRun? decisive = runs.FirstOrDefault(run => attempt.IsKeptBy(run.Batch) is not null);
        if (message is ApplyRuns && decisive is null)
        {
            _passed.AddRange(runs);
        }
        else if (decisive is not null && attempt.IsKeptBy(decisive.Batch) == true && IsExact(attempt, decisive.Batch))
        {
            Keep([.. _passed, .. runs]);
        }
        else
        {
            context.Self.PutBack(message);
            Undo(attempt);
        }

        return true;
    }

    /// <summary>Applies the entry that raises the version. It migrates the state, unless an attempt has done so.</summary>
    public void Raise(int previous, int current, VersionRaise entry)
    {
        if (machine.Mode.State is ApplyState.Raising)
        {
            machine.Enter(machine.Mode.EndRaise());
        }
        else
        {
            Migrate(previous, current, entry);
        }

        machine.Replays.OnMigrated();
        if (stored.Move.IsDue(current))
        {
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Migration);
            stored.Move.Complete();
        }
    }

    /// <summary>Cleans up after an attempt that is kept, undone or never run, or whose state machine has failed.</summary>
    public void OnClosed()
    {
        _passed.Clear();
        CloseStandIn();
        features.State.Post(new MigrationEnded());
    }

    /// <summary>Sends reads to the state machine again. Thread-safe, because another thread releases an abandoned migration.</summary>
    public void CloseStandIn()
    {
        if (Interlocked.Exchange(ref _standIn, null) is { } standIn)
        {
            standIn.Close();
            context.Node.Tell(new StandInChanged(null));
        }
    }

    private bool IsMove(MigrationAttempt attempt) => stored.Move.IsDue(attempt.Version);

    /// <summary>True for a move to disk that only reads the state in memory, because that state needs no migration first.</summary>
    private bool LeavesMemoryAlone(MigrationAttempt attempt) =>
        IsMove(attempt) && features.Rules.Version >= machine.Typed!.Movable!.LastVersionInMemory;

    /// <summary>Runs the application's code for a raise. This part can still be undone.</summary>
    private void Migrate(int previous, int current, VersionRaise entry)
    {
        using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Migration);
        using IDisposable? mark = context.Self.Crashes?.WatchMigration(current, entry.Id);
        if (stored.Move.IsDue(current))
        {
            stored.Move.Prepare(previous, current, entry);
            return;
        }

        machine.Store?.BeginVersionRaise(entry, features.State.Tables!.Time);
        bool isRaised = false;
        try
        {
            machine.Instance.OnVersionRaised(previous, current);
            isRaised = true;
        }
        finally
        {
            machine.Store?.EndCommand(isRaised);
        }
    }

    private Exception? Run(MigrationAttempt attempt)
    {
        Store?.InterruptRaiseWhen(() => attempt.IsCancelled);
        try
        {
            Migrate(features.Rules.Version, attempt.Version, attempt.Raise);
            return null;
        }
        catch (Exception e) when (!machine.Calls.IsAbandoned)
        {
            return e;
        }
        finally
        {
            Store?.InterruptRaiseWhen(null);
        }
    }

    /// <summary>Hashes the migrated state. The basis covers the earlier state and the random seed: only equal inputs must agree.</summary>
    private Witness? ResultOf(MigrationAttempt attempt, Witness before) =>
        TryHash(machine.Store ?? (IsMove(attempt) ? machine.Typed!.Movable!.Store : null)) is { } after
            ? after with { Basis = after.Basis + Fnv.Hash($"{before} {attempt.Raise.Id}") + (ulong)attempt.Raise.Seed }
            : null;

    /// <summary>Hashes the store, or without one the state in memory. Null if states are not compared.</summary>
    private Witness? TryHash(MemberStore? store)
    {
        try
        {
            return !features.State.Traits.IsComparable || features.State.Options.StateCheckInterval <= TimeSpan.Zero ? null
                : store is not null ? new Witness(0, store.Digest)
                : features.State.Machine.Hash(isAtOnce: true) is { } report ? new Witness(report.Basis + report.Layout, report.Hash)
                : null;
        }
        catch (Exception) when (!machine.Calls.IsAbandoned)
        {
            // Hashing changes nothing, and the regular comparison logs why it fails.
            return null;
        }
    }

    /// <summary>True if the result is what a replay of this raise would give, and no feature has to see the state before it.</summary>
    private bool IsExact(MigrationAttempt attempt, EntryBatch batch)
    {
        VersionRaise raise = new(batch.LastId, LogRules.Of(batch)!.Seed);
        bool isInMemory = machine.Store is null && !IsMove(attempt);
        bool ignoresEntry = isInMemory || (Store is { HasRaiseUsedEntry: false } && raise.Format == attempt.Raise.Format);
        return (raise == attempt.Raise || ignoresEntry)
            && features.State.PauseWithin(machine.Applied.Next, batch.LastIndex) == batch.LastIndex;
    }

    private void Keep(ApplyRun[] runs)
    {
        machine.Enter(machine.Mode.KeepMigration());
        commands.Continue(runs, machine.Applied);
        Invariant.That(machine.Mode.State is not ApplyState.Raising, "A migration was kept, but its raise has not been applied.");
    }

    private void Undo(MigrationAttempt attempt, bool hasThrown = false)
    {
        if (_passed.Count > 0)
        {
            context.Self.PutBack(new ApplyRuns([.. _passed]));
        }

        if (IsMove(attempt) && !hasThrown)
        {
            stored.Move.Discard();
        }

        if (LeavesMemoryAlone(attempt))
        {
            machine.Enter(machine.Mode.DiscardMigration());
        }
        else if (machine is { Store: null, Typed: not null })
        {
            commands.Rewind.Begin(features.Report);
        }
        else if (machine.Store is not null && (Store is not null || hasThrown))
        {
            machine.Call(_ => UndoInStore(), "the migration failed");
            machine.Enter(machine.Mode.DiscardMigration());
        }
        else
        {
            if (machine.Store is null && !attempt.HasSnapshot)
            {
                // Without a snapshot to load, the same object would replay the whole log onto its migrated state.
                machine.RequireNewObject("a migration cannot be undone");
            }

            // After a failure the attempt is closed already, and the features ignore this.
            machine.Enter(machine.Mode.AwaitRestart());
            features.State.Post(new MigrationEnded(NeedsRestart: true));
        }
    }

    private void UndoInStore()
    {
        if (machine.Store!.Failure is { } ofStore)
        {
            throw ofStore;
        }

        if (Store is { } store)
        {
            store.RollBackBatch();
        }
        else
        {
            // This store cannot roll back a batch, but every store undoes a raise that has thrown. So the batch is empty.
            stored.CommitBatch();
        }
    }
}
