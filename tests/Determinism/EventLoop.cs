using Microsoft.Win32.SafeHandles;
using RaftActors.Determinism.Scheduling;

namespace RaftActors.Determinism;

/// <summary>
/// One simulated run: its clock, and the scheduler of all its mailboxes, tasks, timers and threads. One step runs at a time, and the seed
/// chooses the next among those that are ready. When none is, the clock jumps to the next timer.
/// </summary>
public sealed class EventLoop
{
    // Conditions are looked at whenever nothing is ready, and before one of this many other steps.
    private const int StepsPerPoll = 16;
    private const int MaxStepsAtOneTime = 20_000_000;

    private static EventLoop? _current;

    private readonly List<IThreadPoolWorkItem> _ready = [];
    private readonly PriorityQueue<Action, (long Due, long Order)> _timers = new();
    private readonly List<(Func<bool> Holds, Action Then)> _conditions = [];
    private readonly Random _order;
    private readonly ExecutionContext _ambient = ExecutionContext.Capture()!;
    private long _milliseconds;
    private long _timersSet;
    private long _advancedAtStep;
    private Task? _main;
    private volatile Exception? _failure;

    private EventLoop(int seed)
    {
        _order = new Random(seed);
        Random = new Random(_order.Next());
        Threads = new ThreadTurns(this);
        Context = new LoopContext(this);
        Tasks = new LoopTaskScheduler(this);
        Uptime = TimeSpan.FromHours(2 + (int)((_current?.Uptime + _current?.Now)?.TotalHours ?? 0));
    }

    /// <summary>The run that is under way, or else the latest.</summary>
    public static EventLoop Current => _current ?? throw new InvalidOperationException("This code must be called within EventLoop.Run.");

    /// <summary>The virtual time since the run began.</summary>
    public TimeSpan Now => new(_milliseconds * TimeSpan.TicksPerMillisecond);

    public long Steps { get; private set; }

    /// <summary>Covers the time and the number of choices at every step, and whatever the caller adds.</summary>
    public TraceHash Hash { get; } = new();

    /// <summary>Gets the state machine type of each async method that is ready to continue, and returns how long it has to wait.</summary>
    public Func<Type, TimeSpan>? HoldContinuation { get; set; }

    /// <summary>The source of all random numbers and GUIDs of the simulated code.</summary>
    internal Random Random
    {
        get
        {
            Hash.AddDraw();
            return field;
        }
    }

    /// <summary>Where the monotonic clock starts. It never goes back, because static fields keep timestamps of earlier runs.</summary>
    internal TimeSpan Uptime { get; }

    internal List<Drive> Drives { get; } = [];

    /// <summary>The latest exclusive handle of each path. While it is open, the file can be read only through it.</summary>
    internal Dictionary<string, SafeFileHandle> LockedFiles { get; } = [];

    internal ThreadTurns Threads { get; }

    internal LoopContext Context { get; }

    internal LoopTaskScheduler Tasks { get; }

    /// <summary>Runs until <paramref name="main"/> has ended, and abandons all other work. For code in the <see cref="Sandbox"/>.</summary>
    /// <exception cref="SimulationException">The code has a deadlock or an unhandled exception, or has escaped the scheduler.</exception>
    public static T Run<T>(int seed, Func<Task<T>> main)
    {
        if (!Sandbox.IsInside || _current is { Threads.HasEnded: false })
        {
            throw new InvalidOperationException("EventLoop.Run must be called in the Sandbox, and for one run at a time.");
        }

        EventLoop loop = _current = new EventLoop(seed);
        loop._ready.Add(new Callback(() => loop._main = main()));
        loop.Threads.RunToEnd();
        loop._ready.Clear();
        loop._timers.Clear();
        loop._conditions.Clear();
        loop.Drives.Clear();
        loop.LockedFiles.Clear();
        if (loop._failure is { } failure)
        {
            throw failure;
        }

        return ((Task<T>)loop._main!).GetAwaiter().GetResult();
    }

    public static Task DelayAsync(double seconds) => Substitutes.Timers.Delay(TimeSpan.FromSeconds(seconds));

    public void Post(Action work) => Post(new Callback(work));

    public void Post(IThreadPoolWorkItem work)
    {
        if (IsCallerScheduled())
        {
            _ready.Add(work);
        }
    }

    /// <summary>Takes at least a millisecond. Actions that are due at the same time start in the order in which they were set.</summary>
    public void After(TimeSpan delay, Action action)
    {
        if (IsCallerScheduled())
        {
            _timers.Enqueue(action, (_milliseconds + Math.Max(1, (long)Math.Ceiling(delay.TotalMilliseconds)), _timersSet++));
        }
    }

    /// <summary>Posts the action once the condition has returned true.</summary>
    internal void When(Func<bool> condition, Action then)
    {
        if (IsCallerScheduled())
        {
            _conditions.Add((condition, then));
        }
    }

    /// <summary>Ends the run after the current step. Thread-safe.</summary>
    internal SimulationException Fail(string message, Exception? cause = null)
    {
        SimulationException failure = new($"At {Now.TotalSeconds:0.000} s: {message}", cause);
        Interlocked.CompareExchange(ref _failure, failure, null);
        return failure;
    }

    /// <summary>Returns false if the run is over.</summary>
    internal bool Step()
    {
        if (_failure is not null || _main is { IsCompleted: true } || !FindWork())
        {
            return false;
        }

        int choices = _ready.Count + (IsTimerDue() ? 1 : 0);
        int chosen = choices == 1 ? 0 : _order.Next(choices);
        object work = chosen == _ready.Count ? _timers.Dequeue() : Take(chosen);
        Hash.AddStep(++Steps, _milliseconds, choices, work);
        ExecutionContext.Restore(_ambient);
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            if (work is Action timer)
            {
                timer();
            }
            else
            {
                ((IThreadPoolWorkItem)work).Execute();
            }
        }
        catch (Exception e)
        {
            Fail($"An unhandled exception would have ended the process: {e.Message}", e);
        }

        return true;
    }

    private bool FindWork()
    {
        if (_ready.Count == 0 || Steps % StepsPerPoll == 0)
        {
            PollConditions();
        }

        if (_ready.Count > 0 || IsTimerDue())
        {
            if (Steps - _advancedAtStep > MaxStepsAtOneTime)
            {
                Fail($"Livelock: {MaxStepsAtOneTime:N0} steps have run, and no time has passed.");
            }
        }
        else if (_timers.TryPeek(out _, out (long Due, long) next))
        {
            (_milliseconds, _advancedAtStep) = (next.Due, Steps);
        }
        else
        {
            Fail("Deadlock: everything waits, and no timer is set.");
        }

        return _failure is null;
    }

    private void PollConditions()
    {
        for (int i = 0; i < _conditions.Count; i++)
        {
            if (_conditions[i].Holds())
            {
                Post(_conditions[i].Then);
                _conditions.RemoveAt(i--);
            }
        }
    }

    private bool IsTimerDue() => _timers.TryPeek(out _, out (long Due, long) next) && next.Due <= _milliseconds;

    private IThreadPoolWorkItem Take(int index)
    {
        IThreadPoolWorkItem work = _ready[index];
        _ready[index] = _ready[^1];
        _ready.RemoveAt(_ready.Count - 1);
        return work;
    }

    private bool IsCallerScheduled()
    {
        if (Threads.IsCallersTurn)
        {
            return true;
        }

        if (!Threads.HasEnded)
        {
            Fail($"Work came from a thread that the simulation does not schedule.\n{Environment.StackTrace}");
        }

        return false;
    }

    private sealed class Callback(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();

        public override string ToString() => TraceHash.Describe(action);
    }
}
