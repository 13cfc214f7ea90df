using Akka.Actor;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Moves a state from memory to disk, in the raise that passes the version of the class in memory. The new store counts only when it is
/// synced. Until then the snapshot and the log stay, so a member that crashes starts in memory and moves again.
/// </summary>
internal sealed class StateMove(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, StoredState stored)
{
    private TimeSpan _begunAt;
    private bool _awaitsCommit;

    /// <summary>The member runs the class in memory of a state machine on disk.</summary>
    public bool IsPending => machine is { Store: null, Typed.Movable: not null };

    private IMovable Movable => machine.Typed!.Movable!;

    /// <summary>The raise to this version is the move.</summary>
    public bool IsDue(int version) => IsPending && version > Movable.LastVersionInMemory;

    /// <summary>A build without the import has left this store behind, before it was refused. It has applied no command.</summary>
    public bool IsLeftOver(LogRules rules) =>
        rules.Version <= machine.Typed!.Movable?.LastVersionInMemory && new SummaryRecord(machine.Store!, Summary.Time, 1)[0] == 0;

    /// <summary>The member has found no usable store at its start. The snapshot or the log will say whether it needs one.</summary>
    public void StartInMemory()
    {
        machine.Store!.Dispose();
        Movable.UseMemory();
        machine.Replays.OnCreated();
        context.Link.Status.IsOnDisk = false;

        // A damaged store may have been read in part.
        features.State.Rules.Restore(LogRules.None, LogIndex.Zero);
        sessions.Restore(new SessionTable(), LogIndex.Zero);
        features.State.Tables!.Load([], LogIndex.Zero);
    }

    /// <summary>Imports the state in an open batch of a new store. The member stays in memory, also if this throws.</summary>
    public void Prepare(int previous, int current, VersionRaise entry)
    {
        MemberStore store = Movable.Store;
        _begunAt = context.Clock.Now;
        try
        {
            store.OpenEmpty(stored.OnSetAside);
            store.BeginBatch();
            store.BeginVersionRaise(entry, features.State.Tables!.Time);
            Movable.Import(previous, current);
            store.EndCommand(keepChanges: true);
        }
        catch (Exception e)
        {
            // The engine's failure is this member's, whatever the application has made of it.
            StoreFailedException? failure = store.Failure;
            Discard();
            if (failure is not null && e is not StoreFailedException)
            {
                throw failure;
            }

            throw;
        }
    }

    public void Discard() => Movable.Store.Discard();

    /// <summary>Continues on the prepared store, in its open batch.</summary>
    public void Complete()
    {
        UseDisk();
        stored.TakeOver();
        _awaitsCommit = true;
        machine.Call(machine.Leadership.Introduce, "a callback of the state machine failed");
    }

    /// <summary>Nothing else is taken from the mailbox until the store is durable, because a snapshot would compact the log.</summary>
    public void OnCommitted()
    {
        if (_awaitsCommit)
        {
            _awaitsCommit = false;
            context.Self.RunTask(FinishAsync);
        }
    }

    /// <summary>Drops the state in memory. A copy of another member's store may replace it, too.</summary>
    public void UseDisk()
    {
        machine.Retire("the state moves to disk");
        Movable.UseDisk();
    }

    /// <summary>The store is durable, so the node may treat its snapshots as those of a state on disk.</summary>
    public void Announce()
    {
        context.Node.Tell(new StateMoved());
        context.Link.Status.IsOnDisk = true;
    }

    private async Task FinishAsync()
    {
        try
        {
            await machine.Store!.MakeUsableAsync().ConfigureAwait(true);
        }
        catch (Exception e)
        {
            machine.Fail("the state could not be moved to disk", e as StoreFailedException ?? new StoreFailedException(e));
            return;
        }

        Announce();
        StoreLogLines.Moved(context.Log, context.Id, context.NodeId, features.State.Rules.VersionSince, context.Clock.Now - _begunAt);
    }
}
