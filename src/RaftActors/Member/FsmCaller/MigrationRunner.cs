using Akka.Actor;
using RaftActors.Features.Comparison;
using RaftActors.Features.Migrations;
using RaftActors.Hashing;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Runs a <see cref="MigrationAttempt"/>, and pauses with its result until the log shows what becomes of it. Meanwhile nothing may save,
/// hash or query the state, so reads go to a <see cref="StandIn"/>.
/// </summary>
internal sealed class MigrationRunner(
    CallerContext context, GuardedMachine machine, MachineFeatures features, StoredState stored, CommandRunner commands)
{
    // Entries after the attempt that change no state. Their batch would commit it, so they wait for the one that does.
    private readonly List<ApplyRun> _passed = [];
    private MigrationAttempt? _attempt;
    private StandIn? _standIn;
    private bool _isUndoing;

    /// <summary>The state is not that of the applied index.</summary>
    public bool IsOpen => _attempt is not null;

    private bool IsMove => stored.Move.IsDue(_attempt!.Version);

    /// <summary>A move only reads the state in memory, unless that has to be migrated first.</summary>
    private bool LeavesMemoryAlone => IsMove && features.Rules.Version >= machine.Typed!.Movable!.LastVersionInMemory;

    private IMigrationStore? Store => (machine.Store ?? machine.Typed?.Movable?.Store)?.Queries as IMigrationStore;

    /// <summary>Entries and snapshots end the pause, and must not overtake each other or a change of role.</summary>
    public static bool IsTakenInPause(object message) =>
        message is ApplyRuns or RestoreSnapshot or RoleNotice or UndoMigration or CompleteStatus or ShutdownStateMachine;

    public void Begin(MigrationAttempt attempt)
    {
        _attempt = attempt;
        bool isWanted = !attempt.IsCancelled;
        if (isWanted)
        {
            stored.BeginBatch();
        }

        if (!isWanted || machine.HasFailed)
        {
            End();
            return;
        }

        _standIn = stored.LacksSchema ? null : StandIn.Prepare(context, machine, LeavesMemoryAlone);
        context.Node.Tell(new StandInChanged(_standIn));
        Witness? before = TryHash(machine.Store);
        if (machine.Store is null && !LeavesMemoryAlone)
        {
            machine.Replays.BeforeMigration();
        }

        if (Run(attempt) is not { } failure)
        {
            features.State.Post(new MigrationRan(null, before is { } origin ? ResultOf(attempt, origin) : null));
            context.Self.Pause(IsTakenInPause);
            return;
        }

        if (!attempt.IsCancelled)
        {
            Exception cause = machine.Store?.Failure ?? failure;
            MigrationLogLines.Failed(context.Log, cause, context.Id, context.NodeId, attempt.Version);
            features.State.Post(new MigrationRan(CommandFailure.Summarize(cause, machine.Explain(cause))));
            features.Report();
        }

        Undo(failure, null);
    }

    public void Undo(MigrationAttempt attempt)
    {
        if (attempt == _attempt && !_isUndoing)
        {
            Undo(null, null);
        }
    }

    /// <summary>False unless the message has to do with an open attempt.</summary>
    public bool TryTake(object message)
    {
        if (_attempt is not { } attempt || _isUndoing || message is not (ApplyRuns or RestoreSnapshot))
        {
            return false;
        }

        IReadOnlyList<ApplyRun> runs = (message as ApplyRuns)?.Runs ?? [];
        ApplyRun? decisive = runs.FirstOrDefault(run => attempt.IsKeptBy(run.Batch) is not null);
        if (message is ApplyRuns && decisive is null)
        {
            _passed.AddRange(runs);
        }
        else if (decisive is not null && attempt.IsKeptBy(decisive.Batch) == true && IsExact(attempt, decisive.Batch.LastId))
        {
            Keep([.. _passed, .. runs]);
        }
        else
        {
            Undo(null, message);
        }

        return true;
    }

    /// <summary>The attempt is kept or undone, or the state machine has stopped.</summary>
    public void End()
    {
        if (_attempt is null)
        {
            return;
        }

        (_attempt, _isUndoing) = (null, false);
        _passed.Clear();
        CloseStandIn();
        features.State.Post(new MigrationEnded());
    }

    /// <summary>Thread-safe, for a migration that is abandoned.</summary>
    public void CloseStandIn()
    {
        if (Interlocked.Exchange(ref _standIn, null) is { } standIn)
        {
            standIn.Close();
            context.Node.Tell(new StandInChanged(null));
        }
    }

    private Exception? Run(MigrationAttempt attempt)
    {
        Store?.InterruptRaiseWhen(() => attempt.IsCancelled);
        try
        {
            features.Migrate(features.Rules.Version, attempt.Version, attempt.Raise);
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

    /// <summary>Members must agree on it only if they have begun with the same state, and with the same seed for random numbers.</summary>
    private Witness? ResultOf(MigrationAttempt attempt, Witness before) =>
        TryHash(machine.Store ?? (IsMove ? machine.Typed!.Movable!.Store : null)) is { } after
            ? after with { Basis = after.Basis + Fnv.Hash($"{before} {attempt.Raise}") }
            : null;

    /// <summary>Of the store, or else of the state in memory. Null if states are not compared.</summary>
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

    /// <summary>The result is what a replay of the raise would give, and no feature has to see the state before that entry.</summary>
    private bool IsExact(MigrationAttempt attempt, EntryId raise) =>
        (raise == attempt.Raise || (machine.Store is null && !IsMove) || Store is { HasRaiseUsedEntry: false })
        && features.State.PauseWithin(machine.Applied.Next, raise.Index) == raise.Index;

    private void Keep(ApplyRun[] runs)
    {
        context.Self.Resume();
        features.IsMigrated = true;
        End();
        commands.Continue(runs, machine.Applied);
    }

    /// <param name="failure">What the attempt has thrown; null if it has succeeded.</param>
    /// <param name="next">The message that has ended it, which is taken again afterwards.</param>
    private void Undo(Exception? failure, object? next)
    {
        _isUndoing = true;
        object?[] waiting = [_passed.Count > 0 ? new ApplyRuns([.. _passed]) : null, next];
        context.Self.Resume(waiting.OfType<object>());
        if (IsMove && failure is null)
        {
            stored.Move.Discard();
        }

        if (LeavesMemoryAlone)
        {
            End();
        }
        else if (machine is { Store: null, Typed: not null })
        {
            context.Self.Pause(MachineCaller.IsTakenInPause);
            commands.Rewind.Begin(() =>
            {
                context.Self.Resume();
                End();
                features.Report();
            });
        }
        else if (machine.Store is not null && (Store is not null || failure is not null))
        {
            UndoInStore();
            End();
        }
        else if (machine.Store is null && _attempt is { HasSnapshot: false } && machine.IsOnlyObject())
        {
            // A restart would replay the whole log onto the migrated state.
            machine.FailForFactory("a migration cannot be undone");
            End();
        }
        else
        {
            context.Self.Pause(static message => message is CompleteStatus or ShutdownStateMachine);
            features.State.Post(new MigrationEnded(NeedsRestart: true));
        }
    }

    private void UndoInStore()
    {
        try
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
                // Any store undoes a raise that has thrown, so the batch is empty.
                stored.CommitBatch();
            }
        }
        catch (Exception e) when (!machine.Calls.IsAbandoned)
        {
            machine.Fail("the migration failed", e);
        }
    }
}
