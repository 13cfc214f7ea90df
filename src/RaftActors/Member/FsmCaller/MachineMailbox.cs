using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Gives messages to one <see cref="MachineCaller"/>: in order, one at a time, on the state machine's dispatcher. Unlike an actor, it can
/// be abandoned in the middle of a message. Thread-safe.
/// </summary>
internal sealed class MachineMailbox(CallbackWatch calls) : TaskScheduler, IRecurringWork
{
    private static readonly object LastCalls = new();

    private readonly Lock _gate = new();
    private readonly Queue<Task> _continuations = new();
    private Queue<object> _messages = new([new CreateStateMachine()]);
    private Queue<object>? _deferred;
    private Func<object, bool>? _isTakenInPause;
    private MachineCaller? _caller;
    private MessageDispatcher? _dispatcher;
    private Action<IRunnable>? _execute;
    private IActorRef? _actor;
    private Task? _awaited;
    private Phase _phase;
    private bool _isScheduled;
    private bool _isReleasing;
    private volatile bool _hasEnded;

    private enum Phase
    {
        Open,
        Closed,
        LastCallsDue,
        Over,
    }

    public CallbackWatch Calls => calls;

    public ProposalAnswers Answers { get; } = new();

    /// <summary>Null on a node that records no crashes.</summary>
    public CrashGuard? Crashes { get; init; }

    /// <summary>The state machine gets no more calls, and its store is closed.</summary>
    public bool HasEnded => _hasEnded;

    private bool HasWork =>
        _phase == Phase.LastCallsDue || (_phase == Phase.Open && (_continuations.Count > 0 || (_awaited is null && _messages.Count > 0)));

    public void Start(MachineCaller caller, MessageDispatcher dispatcher, IActorRef actor)
    {
        lock (_gate)
        {
            (_caller, _dispatcher, _execute, _actor) = (caller, dispatcher, DirectExecutors.Of(dispatcher), actor);
        }

        Schedule();
    }

    public void Tell(object message)
    {
        lock (_gate)
        {
            if (_phase == Phase.Open)
            {
                (_deferred is null || _isTakenInPause!(message) ? _messages : _deferred).Enqueue(message);
            }

            if (!TryClaim())
            {
                return;
            }
        }

        _execute!(this);
    }

    /// <summary>Within a message: takes no other until this work has ended. It continues here after each wait.</summary>
    public void RunTask(Func<Task> work) =>
        _awaited = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, this).Unwrap();

    /// <summary>Within a message: takes only such messages, until <see cref="Resume()"/>.</summary>
    public void Pause(Func<object, bool> isTaken)
    {
        lock (_gate)
        {
            ILookup<bool, object> byUse = _messages.ToLookup(_isTakenInPause = isTaken);
            (_messages, _deferred) = (new(byUse[true]), new(byUse[false]));
        }
    }

    public void Resume() => Resume([]);

    /// <param name="first">Messages that were taken in the pause, and have to be taken again.</param>
    public void Resume(IEnumerable<object> first)
    {
        lock (_gate)
        {
            (_messages, _deferred) = (new([.. first, .. _deferred ?? [], .. _messages]), null);
        }
    }

    /// <summary>On the same dispatcher, but not in turn with the messages.</summary>
    public void RunBeside(Action work) => _dispatcher!.Schedule(work);

    /// <summary>Reads that have timed out no longer count as open, so nothing else bounds them while a call hangs.</summary>
    public void DropAnsweredReads()
    {
        lock (_gate)
        {
            (_messages, _deferred) = (new(_messages.Where(IsNeeded)), _deferred is null ? null : new(_deferred.Where(IsNeeded)));
        }

        static bool IsNeeded(object message) => message is not RunReads run || !Array.TrueForAll(run.Reads, static read => read.IsAnswered);
    }

    /// <summary>Its actor has stopped. The messages that wait are dropped.</summary>
    public void Close()
    {
        Advance(Phase.Closed);
        Volatile.Write(ref _actor, null);
    }

    /// <summary>Has the last calls made after the current one.</summary>
    /// <param name="inline">On this thread if it is idle, since an actor system that terminates waits only for its actors.</param>
    public void Stop(bool inline = false)
    {
        Advance(Phase.LastCallsDue);
        if (_caller is null)
        {
            _hasEnded = true;
        }

        Schedule(inline);
    }

    /// <summary>Gives up on a call that hangs, or that was abandoned for a skip, and closes the store from another thread.</summary>
    public void ReleaseIfHung()
    {
        // A store that is stuck itself cannot be closed. Its folder stays locked until the call returns.
        if (calls.AbandonIfHung() is { } call && !_caller!.IsInStore(call) && !Volatile.Read(ref _isReleasing))
        {
            _dispatcher!.Schedule(Release);
        }
    }

    public void Execute() => Run();

    public void Run()
    {
        for (int left = Math.Max(_dispatcher!.Throughput, 1); left > 0; left--)
        {
            if (Take() is not { } message || !Handle(message))
            {
                return;
            }
        }

        EndTurn();
    }

    /// <summary>Within a query that no longer needs its turn: leaves this thread to it, and makes sure that a message follows.</summary>
    public void ContinueElsewhere(object message)
    {
        calls.Leave(isAwaiting: false);
        Tell(message);
        EndTurn();
    }

    protected override void QueueTask(Task task)
    {
        lock (_gate)
        {
            _continuations.Enqueue(task);
        }

        Schedule();
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    private void EndTurn()
    {
        lock (_gate)
        {
            _isScheduled = false;
        }

        Schedule();
    }

    /// <summary>False after <see cref="ContinueElsewhere"/>.</summary>
    private bool Handle(object message)
    {
        try
        {
            calls.Enter(MachineCaller.KindOf(message));
            Deliver(message);
            if (_awaited is null && _phase == Phase.Open && !_caller!.RunDueQueries())
            {
                return false;
            }
        }
        catch (Exception e)
        {
            Advance(Phase.Closed);
            (calls.IsAbandoned ? null : _actor)?.Tell(ExceptionDispatchInfo.Capture(e), ActorRefs.NoSender);
        }

        calls.Leave(isAwaiting: _awaited is not null && _phase == Phase.Open);
        if (calls.IsAbandoned)
        {
            Release();
        }
        else if (message == LastCalls)
        {
            _hasEnded = true;
            _actor?.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        }

        return true;
    }

    private void Deliver(object message)
    {
        if (message == LastCalls)
        {
            _caller!.End();
        }
        else if (message is not Task continuation)
        {
            ReceiveInTurn(message);
        }
        else if (TryExecuteTask(continuation) && _awaited is { IsCompleted: true } done)
        {
            _awaited = null;
            done.GetAwaiter().GetResult();
        }
    }

    /// <summary>A message that has to wait for another stream stays the next one.</summary>
    private void ReceiveInTurn(object message)
    {
        if (Crashes?.TakeTurnAsync(message) is not { IsCompleted: false } turn)
        {
            _caller!.Receive(message);
            Crashes?.EndTurn();
            return;
        }

        calls.Begin(MachineCallKind.Turn);
        _awaited = turn.ContinueWith(static _ => { }, this);
        lock (_gate)
        {
            _messages = new([message, .. _messages]);
        }
    }

    private void Release()
    {
        Advance(Phase.Over);
        if (!Interlocked.Exchange(ref _isReleasing, true))
        {
            _caller!.Release();
            _hasEnded = true;
        }
    }

    private void Advance(Phase phase)
    {
        lock (_gate)
        {
            _phase = phase > _phase ? phase : _phase;
            _messages.Clear();
            _deferred = null;
        }
    }

    private object? Take()
    {
        lock (_gate)
        {
            if (_phase == Phase.LastCallsDue)
            {
                _phase = Phase.Over;
                return LastCalls;
            }

            _isScheduled = HasWork;
            return !_isScheduled ? null : _continuations.TryDequeue(out Task? continuation) ? continuation : _messages.Dequeue();
        }
    }

    private bool TryClaim() => !_isScheduled && (_isScheduled = _dispatcher is not null && HasWork);

    private void Schedule(bool inline = false)
    {
        lock (_gate)
        {
            if (!TryClaim())
            {
                return;
            }
        }

        if (inline)
        {
            Run();
        }
        else
        {
            _execute!(this);
        }
    }
}
