using Akka.Actor;
using Akka.Event;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The application's state machine from its creation to its last call, with its applied index and its <see cref="ApplyMode"/>. An
/// exception from a callback fails the mode, and is reported to the node.
/// </summary>
internal sealed class GuardedMachine(CallerContext context, ObserverCalls observer)
{
    private readonly CancellationTokenSource _ending = new();
    private IStateMachine? _machine;

    /// <summary>Raised once, before the node learns of the failure.</summary>
    public event Action? Failed;

    /// <summary>Raised when the mode no longer has its <see cref="ApplyMode.Migration"/>.</summary>
    public event Action? MigrationClosed;

    /// <summary>The state machine. If its creation fails, the node never starts, so only the shutdown can find this null.</summary>
    public IStateMachine Instance => _machine!;

    /// <summary>Null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>Null while the state is in memory.</summary>
    public MemberStore? Store => Typed?.Store;

    public CallbackWatch Calls { get; } = context.Self.Calls;

    public ObserverCalls Observer { get; } = observer;

    public LeadershipCalls Leadership { get; } =
        new(context.NodeId, observer, context.Link.Status.Leading, context.Events, context.Link.Definition.IsInCopy);

    public ReplayGuard Replays => field ??= new(context, this);

    /// <summary>The last entry whose effects the state holds.</summary>
    public LogIndex Applied { get; set; }

    public ApplyMode Mode { get; private set; } = ApplyMode.Initial;

    public bool HasFailed => Mode.State is ApplyState.Failed;

    /// <summary>Cancelled at the shutdown.</summary>
    public CancellationToken Ending => _ending.Token;

    public void Create()
    {
        // The member's previous run may have ended during a rewind.
        context.Link.Status.RewindsUntil = null;
        _machine = context.Link.Definition.StateMachine()
            ?? throw new InvalidOperationException("StreamDefinition.StateMachine returned null.");
        Typed = _machine as ITypedMachine;
        Typed?.UseFieldUndo(Immutability.Covers);
        Replays.OnCreated();
    }

    /// <summary>Makes the result of one of the <see cref="Mode"/>'s transitions the current mode.</summary>
    public void Enter(ApplyMode next)
    {
        (ApplyMode previous, Mode) = (Mode, next);
        context.Self.Follow(next);
        if (previous.Migration is not null && next.Migration is null)
        {
            MigrationClosed?.Invoke();
        }
    }

    /// <summary>Calls the application's factory again. <paramref name="reuse"/> is set if the object is not new. Thread-safe.</summary>
    public object CreateAnother(out RaftActorsException? reuse)
    {
        object created = Typed?.Create() ?? context.Link.Definition.StateMachine();
        reuse = !ReferenceEquals(created, Typed?.Application ?? _machine) ? null
            : new("The state machine's factory has returned the same object again. It has to create a new one each time.");
        return created;
    }

    /// <summary>Replaces the application's object of a typed state machine. Fails if the new one is not empty.</summary>
    /// <param name="loadsState">The object will load a snapshot or a copy, so it may be the same one.</param>
    public void Renew(bool loadsState)
    {
        Retire("the state is restored after a failed command");
        Typed!.Application = CreateAnother(out RaftActorsException? reuse);
        if (reuse is null || loadsState)
        {
            Replays.OnRenewed(loadsState);
        }
        else
        {
            Fail("a failed command or migration cannot be undone", reuse);
        }
    }

    /// <summary>Fails a byte state machine for this reason if a restart of the member would get the same object again.</summary>
    public void RequireNewObject(string reason)
    {
        (object? unused, RaftActorsException? reuse) = (null, null);
        Call(_ => unused = CreateAnother(out reuse), "the state machine could not be created");
        if (reuse is not null)
        {
            Fail(reason, reuse);
        }
        else
        {
            LastCall(_ => (unused as IStateMachine)?.OnShutdown(), LogLines.ShutdownFailed);
        }
    }

    /// <summary>Makes the last calls to an object that another one replaces while the member runs.</summary>
    public void Retire(string reason)
    {
        LastCall(machine => Leadership.Dismiss(machine, reason));
        LastCall(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
    }

    public void ChangeRole(RoleNotice notice) => Leadership.Change(notice, call => Call(call, "a callback of the state machine failed"));

    /// <summary>Makes a callback unless the state machine has failed. An exception fails it for the given reason.</summary>
    public void Call(Action<IStateMachine> call, string reason)
    {
        Calls.ThrowIfAbandoned();
        if (HasFailed)
        {
            return;
        }

        try
        {
            call(Instance);
        }
        catch (Exception e)
        {
            Fail(reason, e);
        }
    }

    public string Explain(Exception cause)
    {
        try
        {
            string message = cause.FullMessage();
            return Calls.HasBlocked || CallbackWatch.ComesFromWaiting(cause) ? $"{CallbackWatch.Mistake} ({message})" : message;
        }
        catch (Exception e)
        {
            // An application's exception may build its message from the same bad input.
            return $"its Message threw {e.GetType().Name}";
        }
    }

    /// <summary>Decides what an exception means for this member, and stops. <see cref="ApplyFailed"/> explains the arguments.</summary>
    public void Fail(string reason, Exception cause, ApplyRun? suspects = null, bool isExact = false)
    {
        cause = cause as StoreFailedException ?? Store?.Failure ?? cause;
        string what = suspects is not null ? $"entry {suspects.From}" : Store is null ? "the snapshot" : "the state on disk";
        (StreamHealth health, string why, suspects) = cause switch
        {
            // The store has failed, and not an entry, so no entry is reported as a suspect that could be skipped.
            StoreFailedException => (StreamHealth.Failed, $"{reason}: {cause.Message}", null),

            // Only another build can read this state. Until it is deployed the member votes, and its node is not ready.
            WrongKindOfStateException => (StreamHealth.NeedsUpgrade, cause.Message, null),
            NewerVersionNeededException =>
                (StreamHealth.NeedsUpgrade, $"{what} needs a newer version of the application: {cause.Message}", suspects),
            _ => (StreamHealth.Failed, $"{reason}: {Explain(cause)}", suspects),
        };
        Stop(health, why, cause, suspects, isExact);
    }

    public void Stop(
        StreamHealth health, string why, Exception cause, ApplyRun? suspects = null, bool isExact = false, StopCause? stopCause = null)
    {
        Calls.ThrowIfAbandoned();
        if (HasFailed)
        {
            return;
        }

        ApplyMode previous = Mode;
        Enter(Mode.Fail(cause));
        Replays.OnEnded(previous, isStateWrong: health is StreamHealth.Diverged or StreamHealth.CatchingUp);
        context.Link.Status.IsStopRepairable = suspects is not null || stopCause is not null;
        context.Link.Gate.OnFailure(cause);
        LastCall(machine => machine.OnError(cause));
        Leadership.End(why, LastCall);
        Observer.Call(o => o.OnException(cause));
        Failed?.Invoke();
        context.Node.Tell(new ApplyFailed(why, cause, Applied, isExact)
        {
            Health = health,
            Suspects = suspects,
            StopCause = stopCause,
            IsStoreDiscarded = Store?.TryMarkDamaged(cause) == true,
        });
    }

    public void Shutdown(string reason, Exception? failure)
    {
        if (_ending.IsCancellationRequested)
        {
            return;
        }

        _ending.Cancel();
        Replays.OnEnded(Mode);
        if (failure is not null)
        {
            Observer.Call(o => o.OnException(failure));
        }

        Leadership.End(reason, LastCall);
        LastCall(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
        LastCall(_ => Typed?.Movable?.ShutDownUnused(), LogLines.ShutdownFailed);
        Replays.OnReleased();
        Calls.Begin(MachineCallKind.Store);
        CloseStore();
    }

    /// <summary>Frees the store of an abandoned state machine, which gets no last calls. It may run beside the call that hangs.</summary>
    public void Release()
    {
        HangLogLines.Abandoned(context.Log, context.Id, context.NodeId, $"{Calls.Call}");
        _ = _ending.CancelAsync();
        Replays.OnReleased();
        CloseStore();
    }

    private void CloseStore()
    {
        try
        {
            Store?.TryMarkDamaged(Store.Failure);
            (Store ?? Typed?.Movable?.Store)?.Close();
        }
        catch (Exception e)
        {
            LogLines.ShutdownFailed(context.Log, e, context.Id, context.NodeId);
        }
    }

    private void LastCall(Action<IStateMachine> call) => LastCall(call, LogLines.ErrorCallbackFailed);

    private void LastCall(Action<IStateMachine> call, Action<ILoggingAdapter, Exception, StreamId, NodeId> logFailure)
    {
        if (_machine is not { } machine)
        {
            return;
        }

        try
        {
            call(machine);
        }
        catch (Exception e)
        {
            logFailure(context.Log, e, context.Id, context.NodeId);
        }

        Calls.ThrowIfAbandoned();
    }
}
