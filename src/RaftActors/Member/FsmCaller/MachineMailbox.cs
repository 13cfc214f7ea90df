using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The message queue of one <see cref="MachineCaller"/>. It delivers messages in order, one at a time, on the state machine's dispatcher,
/// and stashes those that the current <see cref="ApplyMode"/> does not accept. It is also the task scheduler for the asynchronous part of a
/// message. Unlike an actor, it can be abandoned in the middle of a message. Thread-safe.
/// </summary>
internal sealed class MachineMailbox(CallbackWatch calls) : TaskScheduler, IRecurringWork
{
    /// <summary>
    /// The marker message that shuts the state machine down with its final callbacks, such as <c>OnShutdown</c>. <see cref="TakeNext"/>
    /// returns it once, after <see cref="Stop"/>.
    /// </summary>
    private static readonly object LastCalls = new();

    /// <summary>Guards the queues, the mode, the phase and the scheduled flag. It is never held while a message is handled.</summary>
    private readonly Lock _lock = new();

    /// <summary>
    /// The continuations of the asynchronous message in progress, such as the loading of a snapshot. This mailbox is their task scheduler,
    /// and runs them before any message.
    /// </summary>
    private readonly Queue<Task> _continuations = new();

    /// <summary>The messages that the current mode accepts, in the order of delivery. The first one creates the state machine.</summary>
    private Queue<object> _messages = new([new CreateStateMachine()]);

    /// <summary>
    /// The messages that must wait in the current apply mode, such as reads while a snapshot loads, oldest first. <see cref="Follow"/>
    /// looks at them again when the mode changes.
    /// </summary>
    private Queue<object> _stashed = new();

    /// <summary>
    /// The mailbox's copy of the apply mode, which decides whether a message is queued or stashed. <see cref="Follow"/> sets it.
    /// </summary>
    private ApplyMode _mode = ApplyMode.Initial;

    /// <summary>The receiver of the messages; null until <see cref="Start"/>.</summary>
    private MachineCaller? _caller;

    /// <summary>The state machine's dispatcher; null until <see cref="Start"/>. Messages that arrive earlier only queue up.</summary>
    private MessageDispatcher? _dispatcher;

    /// <summary>
    /// Schedules a run of this mailbox on the dispatcher's executor, without the wrapper that Akka would allocate for each run.
    /// </summary>
    private Action<IRunnable>? _execute;

    /// <summary>
    /// The <see cref="FsmCallerActor"/>, which is sent any exception that escapes a message, and is stopped after the last calls. Null
    /// before <see cref="Start"/> and after <see cref="Close"/>.
    /// </summary>
    private IActorRef? _actor;

    /// <summary>The asynchronous work that has to complete before the next message is delivered; null if there is none.</summary>
    private Task? _runningTask;

    /// <summary>How far the mailbox is in its shutdown. It only moves forward.</summary>
    private Phase _phase;

    /// <summary>True while a run of the mailbox is queued on the dispatcher or in progress. It ensures that there is at most one.</summary>
    private bool _isScheduled;

    /// <summary>Set by the first call of <see cref="Release"/>, so that an abandoned state machine is released only once.</summary>
    private bool _isReleasing;

    /// <summary>
    /// True once the state machine gets no more calls and its store is closed: after its shutdown, after it was abandoned and released, or
    /// if the mailbox was stopped before it started. Other threads read it through <see cref="HasEnded"/>.
    /// </summary>
    private volatile bool _hasEnded;

    /// <summary>The stages of the mailbox's life, in order.</summary>
    private enum Phase
    {
        /// <summary>Messages are accepted and delivered.</summary>
        Open,

        /// <summary>
        /// The actor has stopped, or a message has thrown. Messages are dropped, and the last calls have not been requested yet.
        /// </summary>
        Closed,

        /// <summary><see cref="Stop"/> was called: the state machine's final callbacks, such as <c>OnShutdown</c>, are next.</summary>
        LastCallsDue,

        /// <summary>The last calls have begun, or the state machine was abandoned. Nothing more is delivered.</summary>
        Ended,
    }

    /// <summary>Tracks which call the state machine is in, so that other threads can detect and abandon one that hangs.</summary>
    public CallbackWatch Calls => calls;

    /// <summary>
    /// Answers the clients of applied entries. The node's actor also uses it, from its own thread, to withhold the answers to entries that
    /// the other members may still skip.
    /// </summary>
    public ProposalAnswers Answers { get; } = new();

    /// <summary>Detects and holds a call that kills the process repeatedly. Null on a node that records no crashes.</summary>
    public CrashGuard? Crashes { get; init; }

    /// <summary>True once the state machine gets no more calls and its store is closed.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>
    /// True if there is something to deliver: the last calls, a continuation, or a message that no running task blocks. Read under the
    /// lock.
    /// </summary>
    private bool HasWork => _phase switch
    {
        Phase.LastCallsDue => true,
        Phase.Open => _continuations.Count > 0 || (_runningTask is null && _messages.Count > 0),
        _ => false,
    };

    /// <summary>
    /// Connects the mailbox to its receiver and dispatcher when the actor starts, and begins to deliver the queued messages.
    /// </summary>
    public void Start(MachineCaller caller, MessageDispatcher dispatcher, IActorRef actor)
    {
        lock (_lock)
        {
            _execute = DirectExecutors.Of(dispatcher);
            _caller = caller;
            _dispatcher = dispatcher;
            _actor = actor;
        }

        Schedule();
    }

    /// <summary>
    /// Queues a message, or stashes it if the current mode does not accept it, and schedules a run unless one is scheduled. A mailbox that
    /// is no longer open drops the message.
    /// </summary>
    public void Tell(object message)
    {
        lock (_lock)
        {
            if (_phase == Phase.Open)
            {
                Queue<object> queue = _mode.Takes(message) ? _messages : _stashed;
                queue.Enqueue(message);
            }

            if (!TryMarkScheduled())
            {
                return;
            }
        }

        _execute!(this);
    }

    /// <summary>
    /// Runs the asynchronous rest of the current message, with its continuations on this mailbox, like Akka's <c>RunTask</c>. No other
    /// message is delivered until the task ends.
    /// </summary>
    public void RunTask(Func<Task> work) =>
        _runningTask = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, this).Unwrap();

    /// <summary>
    /// Switches to a new apply mode, and sorts all waiting messages again into those that it accepts and those that are stashed. Messages
    /// that were stashed come first.
    /// </summary>
    public void Follow(ApplyMode mode)
    {
        lock (_lock)
        {
            ILookup<bool, object> isTaken = _stashed.Concat(_messages).ToLookup(mode.Takes);
            _mode = mode;
            _messages = new(isTaken[true]);
            _stashed = new(isTaken[false]);
        }
    }

    /// <summary>
    /// Puts a message back that was delivered but cannot be handled during the open migration. It goes to the front of the stash, to keep
    /// its order, and is delivered again after the next change of the apply mode.
    /// </summary>
    public void PutBack(object message)
    {
        lock (_lock)
        {
            _stashed = new([message, .. _stashed]);
        }
    }

    /// <summary>
    /// Runs work on the state machine's dispatcher, concurrently with the mailbox's messages. Reads during a migration use this where they
    /// may not have a thread of their own, as in a simulation.
    /// </summary>
    public void RunBeside(Action work) => _dispatcher!.Schedule(work);

    /// <summary>
    /// Removes the waiting messages whose reads are all answered, usually by their timeout. Those reads no longer count against the limit
    /// of open requests, so they would pile up while a call hangs.
    /// </summary>
    public void DropAnsweredReads()
    {
        lock (_lock)
        {
            _messages = new(_messages.Where(IsNeeded));
            _stashed = new(_stashed.Where(IsNeeded));
        }

        static bool IsNeeded(object message) => message is not RunReads run || !Array.TrueForAll(run.Reads, static read => read.IsAnswered);
    }

    /// <summary>Drops the waiting messages and accepts no more, because the <see cref="FsmCallerActor"/> has stopped.</summary>
    public void Close()
    {
        AdvanceTo(Phase.Closed);
        Volatile.Write(ref _actor, null);
    }

    /// <summary>
    /// Drops the waiting messages, and schedules the state machine's shutdown with its final callbacks, which follow the call that is in
    /// progress. A mailbox that was never started ends at once.
    /// </summary>
    /// <param name="inline">
    /// True to make the calls on this thread if the mailbox is idle. A terminating actor system waits only for actors, and not for
    /// scheduled work.
    /// </param>
    public void Stop(bool inline = false)
    {
        AdvanceTo(Phase.LastCallsDue);
        if (_caller is null)
        {
            _hasEnded = true;
        }

        Schedule(inline);
    }

    /// <summary>
    /// Gives up on a state machine whose call hangs, or was abandoned for a skip, and closes its store from another thread so that a new
    /// instance can open it. Does nothing if there is no such call. The store stays open if the call is stuck in the store itself.
    /// </summary>
    public void ReleaseIfHung()
    {
        // A store that is stuck itself cannot be closed. Its folder stays locked until the call returns.
        if (calls.AbandonIfHung() is { } call && !_caller!.IsInStore(call) && !Volatile.Read(ref _isReleasing))
        {
            _dispatcher!.Schedule(Release);
        }
    }

    /// <summary>The thread pool's entry point for a run of the mailbox; see <see cref="Run"/>.</summary>
    public void Execute() => Run();

    /// <summary>
    /// Delivers messages on the dispatcher's thread, up to the dispatcher's throughput, and then yields the thread to other work.
    /// </summary>
    public void Run()
    {
        for (int left = Math.Max(_dispatcher!.Throughput, 1); left > 0; left--)
        {
            if (TakeNext() is not { } message || !Handle(message))
            {
                return;
            }
        }

        EndTurn();
    }

    /// <summary>
    /// Leaves the current thread to the long query that is running on it. The mailbox queues <paramref name="message"/>, and continues on
    /// another thread, so that the query does not hold up commands.
    /// </summary>
    public void ContinueElsewhere(object message)
    {
        calls.Leave(isAwaiting: false);
        Tell(message);
        EndTurn();
    }

    /// <summary>
    /// Queues a step of an asynchronous message, so that it runs on this mailbox like the rest of the state machine's code.
    /// </summary>
    protected override void QueueTask(Task task)
    {
        lock (_lock)
        {
            _continuations.Enqueue(task);
        }

        Schedule();
    }

    /// <summary>Always declines, because a task that ran inline on another thread could overlap with a call to the state machine.</summary>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <summary>Returns null: this scheduler does not list its tasks for debuggers.</summary>
    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    /// <summary>Ends the current run of the mailbox, and schedules another if work remains.</summary>
    private void EndTurn()
    {
        lock (_lock)
        {
            _isScheduled = false;
        }

        Schedule();
    }

    /// <summary>
    /// Delivers one message under the <see cref="CallbackWatch"/>, and then runs the store's queries that are ready. An exception closes
    /// the mailbox and fails the actor. Returns false if this thread no longer runs the mailbox: see <see cref="ContinueElsewhere"/>.
    /// </summary>
    private bool Handle(object message)
    {
        try
        {
            calls.Enter(MachineCaller.KindOf(message));
            Deliver(message);
            if (_runningTask is null && _phase == Phase.Open && !_caller!.RunDueQueries())
            {
                return false;
            }
        }
        catch (Exception e)
        {
            AdvanceTo(Phase.Closed);
            if (!calls.IsAbandoned)
            {
                _actor?.Tell(ExceptionDispatchInfo.Capture(e), ActorRefs.NoSender);
            }
        }

        calls.Leave(isAwaiting: _runningTask is not null && _phase == Phase.Open);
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

    /// <summary>
    /// Runs one item: the state machine's shutdown, an ordinary message, or a continuation of an asynchronous one. A continuation that
    /// completes <see cref="_runningTask"/> unblocks the messages, and rethrows that task's exception.
    /// </summary>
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
        else if (TryExecuteTask(continuation) && _runningTask is { IsCompleted: true } done)
        {
            _runningTask = null;
            done.GetAwaiter().GetResult();
        }
    }

    /// <summary>
    /// Passes a message to the caller, unless the <see cref="CrashGuard"/> makes it wait for another stream: a call that is suspected of
    /// killing the process has to run alone. The message then returns to the front of the queue until its turn comes.
    /// </summary>
    private void ReceiveInTurn(object message)
    {
        if (Crashes?.TakeTurnAsync(message) is not { IsCompleted: false } turn)
        {
            _caller!.Receive(message);
            Crashes?.EndTurn();
            return;
        }

        calls.Begin(MachineCallKind.Turn);
        _runningTask = turn.ContinueWith(static _ => { }, this);
        lock (_lock)
        {
            _messages = new([message, .. _messages]);
        }
    }

    /// <summary>
    /// Ends the mailbox of a state machine that was abandoned in a call, and closes its store without any final callbacks. Only the first
    /// call closes it.
    /// </summary>
    private void Release()
    {
        AdvanceTo(Phase.Ended);
        bool wasReleasing = Interlocked.Exchange(ref _isReleasing, true);
        if (!wasReleasing)
        {
            _caller!.Release();
            _hasEnded = true;
        }
    }

    /// <summary>Moves to a later phase of the shutdown, but never back, and drops all waiting messages.</summary>
    private void AdvanceTo(Phase phase)
    {
        lock (_lock)
        {
            if (phase > _phase)
            {
                _phase = phase;
            }

            _messages.Clear();
            _stashed.Clear();
        }
    }

    /// <summary>
    /// Removes the next item to deliver: the last calls come first, then continuations, then messages. Returns null if there is none, which
    /// also marks the mailbox as idle.
    /// </summary>
    private object? TakeNext()
    {
        lock (_lock)
        {
            if (_phase == Phase.LastCallsDue)
            {
                _phase = Phase.Ended;
                return LastCalls;
            }

            _isScheduled = HasWork;
            if (!_isScheduled)
            {
                return null;
            }

            return _continuations.TryDequeue(out Task? continuation) ? continuation : _messages.Dequeue();
        }
    }

    /// <summary>
    /// Marks a started mailbox as scheduled if it is idle and has work. If this returns true, the caller must run it or schedule it. Called
    /// under the lock.
    /// </summary>
    private bool TryMarkScheduled()
    {
        if (_isScheduled)
        {
            return false;
        }

        _isScheduled = _dispatcher is not null && HasWork;
        return _isScheduled;
    }

    /// <summary>
    /// Starts a run if the mailbox is idle and has work: on the dispatcher, or on this thread if <paramref name="inline"/> is true.
    /// </summary>
    private void Schedule(bool inline = false)
    {
        lock (_lock)
        {
            if (!TryMarkScheduled())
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
