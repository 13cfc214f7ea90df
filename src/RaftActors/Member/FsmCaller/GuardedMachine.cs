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
/// Holds the application's state machine from its creation to its last call, with its applied index and its <see cref="ApplyMode"/>. An
/// exception from a callback stops the state machine, and is reported to the node. It is a part of the <see cref="MachineCaller"/>, and
/// runs in its mailbox.
/// </summary>
internal sealed class GuardedMachine(CallerContext context, ObserverCalls observer)
{
    /// <summary>
    /// The source of <see cref="Ending"/>. Its cancellation also records that the shutdown has begun, so that it runs only once.
    /// </summary>
    private readonly CancellationTokenSource _ending = new();

    /// <summary>The state machine; null until <see cref="Create"/> has succeeded.</summary>
    private IStateMachine? _machine;

    /// <summary>
    /// Raised once when the state machine stops because of a failure, before the node learns of it, so that waiting reads are refused.
    /// </summary>
    public event Action? Failed;

    /// <summary>
    /// Raised when a migration that was tried in advance of its log entry is over: its result was kept or undone, or the state machine
    /// failed.
    /// </summary>
    public event Action? MigrationClosed;

    /// <summary>The state machine. If its creation fails, the node never starts, so only the shutdown can find this null.</summary>
    public IStateMachine Instance => _machine!;

    /// <summary>The typed interface of the state machine; null for a byte state machine.</summary>
    public ITypedMachine? Typed { get; private set; }

    /// <summary>The store that holds a state on disk; null while the state is in memory.</summary>
    public MemberStore? Store => Typed?.Store;

    /// <summary>Tracks which call the state machine is in, so that other threads can detect and abandon one that hangs.</summary>
    public CallbackWatch Calls { get; } = context.Self.Calls;

    /// <summary>Calls the stream's observer, if it has one, and logs what that throws.</summary>
    public ObserverCalls Observer { get; } = observer;

    /// <summary>Tells the state machine and the observer when this member starts or stops leading or following.</summary>
    public LeadershipCalls Leadership { get; } =
        new(context.NodeId, observer, context.Link.Status.Leading, context.Events, context.Link.Definition.RunsNoJobs);

    /// <summary>Checks that a replay of the log rebuilds a state in memory as it was, and otherwise stops the member.</summary>
    public ReplayGuard Replays => field ??= new(context, this);

    /// <summary>The applied index: the last entry whose effects the state holds.</summary>
    public LogIndex Applied { get; set; }

    /// <summary>
    /// What the apply path is doing, such as applying, loading a snapshot or pausing. Only <see cref="Enter"/> changes it.
    /// </summary>
    public ApplyMode Mode { get; private set; } = ApplyMode.Initial;

    /// <summary>True once the state machine has stopped because of a failure. Nothing more is applied until the member restarts.</summary>
    public bool HasFailed => Mode.State is ApplyState.Failed;

    /// <summary>Cancelled when the state machine is shut down or abandoned, to end work such as saving or hashing its state.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>Creates the state machine with the application's factory. Called once, for the mailbox's first message.</summary>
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

    /// <summary>
    /// Makes <paramref name="next"/>, the result of a transition of <see cref="Mode"/>, the current mode, and has the mailbox sort its
    /// waiting messages for it.
    /// </summary>
    public void Enter(ApplyMode next)
    {
        ApplyMode previous = Mode;
        Mode = next;
        context.Self.Follow(next);
        if (previous.Migration is not null && next.Migration is null)
        {
            MigrationClosed?.Invoke();
        }
    }

    /// <summary>
    /// Calls the application's factory for a further object of the state machine. If the factory returns the object that is in use,
    /// <paramref name="reuse"/> is the error to report; otherwise it is null. Thread-safe.
    /// </summary>
    public object CreateAnother(out RaftActorsException? reuse)
    {
        object created = Typed?.Create() ?? context.Link.Definition.StateMachine();
        bool isSameObject = ReferenceEquals(created, Typed?.Application ?? _machine);
        reuse = isSameObject
            ? new("The state machine's factory has returned the same object again. It has to create a new one each time.")
            : null;
        return created;
    }

    /// <summary>
    /// Shuts down the application's object of a typed state machine, and replaces it with a new one from the factory, into which the state
    /// is then rebuilt to undo a command or a migration. The state machine stops if the new object is not empty, or if the factory returns
    /// the same object and no state will be loaded into it.
    /// </summary>
    /// <param name="loadsState">True if the object will load a snapshot or a copy, so that the factory may return the same one.</param>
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

    /// <summary>
    /// Checks that a restart of the member would give a byte state machine a new object, and so undo the changes to the present one. It
    /// calls the factory once as a test, and shuts that object down. If the factory returns the object in use, the state machine stops with
    /// this reason.
    /// </summary>
    public void RequireNewObject(string reason)
    {
        object? unused = null;
        RaftActorsException? reuse = null;
        Call(_ => unused = CreateAnother(out reuse), "the state machine could not be created");
        if (reuse is not null)
        {
            Fail(reason, reuse);
        }
        else
        {
            CallIgnoringErrors(_ => (unused as IStateMachine)?.OnShutdown(), LogLines.ShutdownFailed);
        }
    }

    /// <summary>
    /// Makes the last calls, <c>OnLeaderStop</c> and <c>OnShutdown</c>, to an object that is replaced while the member keeps running.
    /// </summary>
    public void Retire(string reason)
    {
        CallIgnoringErrors(machine => Leadership.Dismiss(machine, reason));
        CallIgnoringErrors(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
    }

    /// <summary>
    /// Tells the state machine and the observer of a new role, term or leader. An exception from the state machine stops it.
    /// </summary>
    public void ChangeRole(RoleNotice notice) => Leadership.Change(notice, call => Call(call, "a callback of the state machine failed"));

    /// <summary>
    /// Makes a callback to the state machine, unless that has failed. An exception stops the state machine with the given reason.
    /// </summary>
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

    /// <summary>
    /// Returns the text of an application's exception for logs and answers, and never throws. It adds a hint if the callback seems to have
    /// blocked on a request to its own stream.
    /// </summary>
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

    /// <summary>
    /// Stops the state machine because of an exception. The type of the exception decides the member's health and the message: a state that
    /// only another build can read needs an upgrade, and anything else is a failure. <paramref name="suspects"/> are the entries that may
    /// be to blame, and <paramref name="isExact"/> means that no entry after the applied index has changed the state.
    /// </summary>
    public void Fail(string reason, Exception cause, ApplyRun? suspects = null, bool isExact = false)
    {
        cause = cause as StoreFailedException ?? Store?.Failure ?? cause;
        string savedState = Store is null ? "the snapshot" : "the state on disk";
        string what = suspects is not null ? $"entry {suspects.From}" : savedState;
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

    /// <summary>
    /// Stops the state machine for good: enters the failed mode, makes the error callbacks, ends its leadership, and sends
    /// <see cref="ApplyFailed"/> to the node. Only the first failure counts.
    /// </summary>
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
        CallIgnoringErrors(machine => machine.OnError(cause));
        Leadership.End(why, CallIgnoringErrors);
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

    /// <summary>
    /// Makes the state machine's last calls and closes its store, once. The observer is first told of <paramref name="failure"/>, if an
    /// exception ends the member.
    /// </summary>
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

        Leadership.End(reason, CallIgnoringErrors);
        CallIgnoringErrors(static machine => machine.OnShutdown(), LogLines.ShutdownFailed);
        CallIgnoringErrors(_ => Typed?.Movable?.ShutDownUnused(), LogLines.ShutdownFailed);
        Replays.OnReleased();
        Calls.Begin(MachineCallKind.Store);
        CloseStore();
    }

    /// <summary>
    /// Closes the store of a state machine that was abandoned in a call, and so gets no last calls. This may run on another thread while
    /// that call still hangs.
    /// </summary>
    public void Release()
    {
        HangLogLines.Abandoned(context.Log, context.Id, context.NodeId, $"{Calls.Call}");
        _ = _ending.CancelAsync();
        Replays.OnReleased();
        CloseStore();
    }

    /// <summary>
    /// Closes the store, if there is one, and first marks it if it is damaged, so that the next start does not use it. An exception is only
    /// logged.
    /// </summary>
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

    /// <summary>Makes a callback even if the state machine has failed. An exception is only logged, as a failed error callback.</summary>
    private void CallIgnoringErrors(Action<IStateMachine> call) => CallIgnoringErrors(call, LogLines.ErrorCallbackFailed);

    /// <summary>
    /// Makes a callback even if the state machine has failed, provided that it was created. An exception is only logged, so that the
    /// remaining steps of a failure or shutdown still run.
    /// </summary>
    private void CallIgnoringErrors(Action<IStateMachine> call, Action<ILoggingAdapter, Exception, StreamId, NodeId> logFailure)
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
