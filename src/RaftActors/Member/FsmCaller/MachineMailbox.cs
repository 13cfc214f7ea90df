using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Gives messages to one <see cref="MachineCaller"/>: in order, one at a time, on the state machine's dispatcher. It holds back those that
/// the <see cref="ApplyMode"/> does not take. Unlike an actor, it can be abandoned in the middle of a message. Thread-safe.
/// </summary>
internal sealed class MachineMailbox(CallbackWatch calls) : TaskScheduler, IRecurringWork
{
    private static readonly object LastCalls = new();

    private readonly Lock _gate = new();
    private readonly Queue<Task> _continuations = new();
    private Queue<object> _messages = new([new CreateStateMachine()]);
    private Queue<object> _held = new();
    private ApplyMode _mode = ApplyMode.Initial;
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
                (_mode.Takes(message) ? _messages : _held).Enqueue(message);
            }

            if (!TryClaim())
            {
                return;
            }
        }

        _execute!(this);
    }

    /// <summary>Runs the asynchronous rest of the current message, with its continuations. No other is taken until it ends.</summary>
    public void RunTask(Func<Task> work) =>
        _awaited = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, this).Unwrap();

    /// <summary>Sorts the waiting messages for a new mode. Those that were held come first.</summary>
    public void Follow(ApplyMode mode)
    {
        lock (_gate)
        {
            ILookup<bool, object> isTaken = _held.Concat(_messages).ToLookup(mode.Takes);
            (_mode, _messages, _held) = (mode, new(isTaken[true]), new(isTaken[false]));
        }
    }

    /// <summary>Puts a message that was taken, but has to wait for the next mode, before all held ones.</summary>
    public void PutBack(object message)
    {
        lock (_gate)
        {
            _held = new([message, .. _held]);
        }
    }

    /// <summary>Runs work on the same dispatcher, concurrently with the messages.</summary>
    public void RunBeside(Action work) => _dispatcher!.Schedule(work);

    /// <summary>Drops the reads that have timed out. They no longer count as open, so they would pile up while a call hangs.</summary>
    public void DropAnsweredReads()
    {
        lock (_gate)
        {
            (_messages, _held) = (new(_messages.Where(IsNeeded)), new(_held.Where(IsNeeded)));
        }

        static bool IsNeeded(object message) => message is not RunReads run || !Array.TrueForAll(run.Reads, static read => read.IsAnswered);
    }

    /// <summary>Drops the waiting messages and accepts no more, because the <see cref="FsmCallerActor"/> has stopped.</summary>
    public void Close()
    {
        Advance(Phase.Closed);
        Volatile.Write(ref _actor, null);
    }

    /// <summary>Schedules the last calls to the state machine, which follow the current call.</summary>
    /// <param name="inline">Makes them on this thread if the mailbox is idle. A terminating actor system waits only for actors.</param>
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

    /// <summary>Leaves this thread to a long query that is running on it, and continues on another thread with this message.</summary>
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

    /// <summary>Handles one message. False if this thread no longer runs the mailbox: see <see cref="ContinueElsewhere"/>.</summary>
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

    /// <summary>Delivers a message, unless the <see cref="CrashGuard"/> makes it wait for another stream. It then stays the next.</summary>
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
            _held.Clear();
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
