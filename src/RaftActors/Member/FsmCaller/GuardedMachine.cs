using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The application's state machine, from its creation to its last call. After a failure nothing is applied and clients that wait are told
/// so, but the node continues to vote and to keep the log.
/// </summary>
internal sealed class GuardedMachine(CallerContext context, ObserverCalls observer, CallbackWatch callbacks)
{
    private readonly CancellationTokenSource _ending = new();
    private IStateMachine? _machine;

    /// <summary>Raised once, before the node learns of the failure.</summary>
    public event Action? Failed;

    /// <summary>If it could not be created, the node never starts, and nothing but the shutdown follows.</summary>
    public IStateMachine Instance => _machine!;

    /// <summary>Null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>Null while the state is in memory.</summary>
    public MemberStore? Store => Typed?.Store;

    public CallbackWatch Calls => callbacks;

    public ObserverCalls Observer { get; } = observer;

    public LeadershipCalls Leadership { get; } = new(context.NodeId, observer, context.Link.Status.Leading, context.Events);

    public ReplayGuard Replays => field ??= new(context, this);

    /// <summary>The last entry whose effects the state holds.</summary>
    public LogIndex Applied { get; set; }

    public Exception? Failure { get; private set; }

    public bool HasFailed => Failure is not null;

    /// <summary>Cancelled at the shutdown.</summary>
    public CancellationToken Ending => _ending.Token;

    public void Create()
    {
        _machine = context.Link.Definition.StateMachine()
            ?? throw new InvalidOperationException("StreamDefinition.StateMachine returned null.");
        Typed = _machine as ITypedMachine;
        Replays.OnCreated();
    }

    /// <summary>Replaces the application's object of a typed state machine. Stops if the new one is not empty.</summary>
    /// <param name="loadsState">It is going to load a snapshot or a copy.</param>
    public void Renew(bool loadsState)
    {
        Retire("the state is restored after a failed command");
        if (Typed!.Renew() || loadsState)
        {
            Replays.OnRenewed(loadsState);
        }
        else
        {
            FailForFactory("a failed command or migration cannot be undone");
        }
    }

    /// <summary>The factory of a byte state machine returns the object that is in use. Only for one that is about to end.</summary>
    public bool IsOnlyObject()
    {
        IStateMachine? next = null;
        Call(_ => next = context.Link.Definition.StateMachine(), "the state machine could not be created");
        if (next is not null && !ReferenceEquals(next, _machine))
        {
            LastCall(_ => next.OnShutdown(), LogLines.ShutdownFailed);
        }

        return ReferenceEquals(next, _machine);
    }

    public void FailForFactory(string reason) => Fail(
        reason,
        new RaftActorsException("The state machine's factory has returned the same object again. It has to create a new one each time."));

    /// <summary>The last calls to an object that another one replaces while the member runs.</summary>
    public void Retire(string reason)
    {
        LastCall(machine => Leadership.Dismiss(machine, reason));
        LastCall(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
    }

    public void ChangeRole(RoleNotice notice) => Leadership.Change(notice, call => Call(call, "a callback of the state machine failed"));

    /// <summary>Makes a callback unless the state machine has failed. An exception fails it for the given reason.</summary>
    public void Call(Action<IStateMachine> call, string reason)
    {
        callbacks.ThrowIfAbandoned();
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
            return callbacks.HasBlocked || CallbackWatch.ComesFromWaiting(cause) ? $"{CallbackWatch.Mistake} ({message})" : message;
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
        if ((cause as StoreFailedException ?? Store?.Failure) is { } ofStore)
        {
            // No entry is to blame, so none may be skipped for it.
            Stop(StreamHealth.Failed, $"{reason}: {ofStore.Message}", ofStore, null, isExact);
        }
        else if (cause is WrongKindOfStateException)
        {
            // Another build is the remedy, so the member votes meanwhile, and its node is not ready.
            Stop(StreamHealth.NeedsUpgrade, cause.Message, cause, null, isExact);
        }
        else if (cause is NewerVersionNeededException)
        {
            string what = suspects is not null ? $"entry {suspects.From}" : Store is null ? "the snapshot" : "the state on disk";
            Stop(StreamHealth.NeedsUpgrade, $"{what} needs a newer version of the application: {cause.Message}", cause, suspects, isExact);
        }
        else
        {
            Stop(StreamHealth.Failed, $"{reason}: {Explain(cause)}", cause, suspects, isExact);
        }
    }

    public void Stop(StreamHealth health, string why, Exception cause, ApplyRun? suspects = null, bool isExact = false)
    {
        callbacks.ThrowIfAbandoned();
        if (HasFailed)
        {
            return;
        }

        Failure = cause;
        Replays.OnEnded(isStateWrong: health is StreamHealth.Diverged or StreamHealth.CatchingUp);
        context.Link.Gate.OnFailure(cause);
        LastCall(machine => machine.OnError(cause));
        Leadership.End(why, LastCall);
        Observer.Call(o => o.OnException(cause));
        Failed?.Invoke();
        context.Node.Tell(new ApplyFailed(why, cause, Applied, isExact)
        {
            Health = health,
            Suspects = suspects,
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
        Replays.OnEnded();
        if (failure is not null)
        {
            Observer.Call(o => o.OnException(failure));
        }

        Leadership.End(reason, LastCall);
        LastCall(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
        LastCall(_ => Typed?.Movable?.ShutDownUnused(), LogLines.ShutdownFailed);
        Replays.OnReleased();
        callbacks.Begin(MachineCallKind.Store);
        CloseStore();
    }

    /// <summary>Frees the store of an abandoned state machine, which gets no last calls. It may run beside the call that hangs.</summary>
    public void Release()
    {
        HangLogLines.Abandoned(context.Log, context.Id, context.NodeId, $"{callbacks.Call}");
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

        callbacks.ThrowIfAbandoned();
    }
}
