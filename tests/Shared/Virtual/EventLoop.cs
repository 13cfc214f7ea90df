using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Dispatch;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>
/// The thread that runs all actors and the test's own code, and the clock of the whole process. Hosts and the tool also use tasks, so the
/// clock jumps to the next timer only when the thread pool is idle too.
/// </summary>
internal sealed class EventLoop : TimeProvider
{
    // A pool thread that is busy for longer may be waiting for a timer.
    private static readonly TimeSpan BlockedAfter = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentQueue<IRunnable> _ready = new();
    private readonly PriorityQueue<Action, (long Due, long Order)> _timers = new();
    private readonly DateTimeOffset _origin = DateTimeOffset.UtcNow;
    private readonly LoopContext _context;
    private long _milliseconds;
    private long _order;
    private int _realTimeUsers;
    private int _workers;
    private Task? _main;
    private ExecutionContext? _ambient;
    private volatile Thread? _thread;

    private EventLoop() => _context = new LoopContext(this);

    public static EventLoop Instance { get; } = new();

    public TimeSpan Now => TimeSpan.FromMilliseconds(Volatile.Read(ref _milliseconds));

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.Ticks;

    public override DateTimeOffset GetUtcNow() => _origin + Now;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        LoopTimer timer = new(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    public static Task DelayAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Instance);

    public void Post(IRunnable work) => _ready.Enqueue(work);

    public void After(TimeSpan delay, Action action)
    {
        lock (_timers)
        {
            _timers.Enqueue(action, (_milliseconds + Math.Max(1, (long)Math.Ceiling(delay.TotalMilliseconds)), _order++));
        }
    }

    /// <summary>For the parts that have a thread and a clock of their own.</summary>
    public async Task<T> InRealTimeAsync<T>(Func<Task<T>> work)
    {
        _realTimeUsers++;
        try
        {
            return await work();
        }
        finally
        {
            _realTimeUsers--;
        }
    }

    /// <inheritdoc cref="InRealTimeAsync{T}"/>
    public Task InRealTimeAsync(Func<Task> work) => InRealTimeAsync(async () =>
    {
        await work();
        return true;
    });

    /// <summary>All continuations of <paramref name="main"/> run one at a time, so the test's state needs no locks.</summary>
    public T Run<T>(Func<Task<T>> main)
    {
        _context.Post(_ => _main = main(), null);
        (_main, _workers, _thread) = (null, IdleWorkers(), Thread.CurrentThread);
        _ambient = ExecutionContext.Capture();
        Pump();
        return ((Task<T>)_main!).GetAwaiter().GetResult();
    }

    /// <summary>
    /// Blocks the caller in virtual time, as a slow handler does. A new thread runs the loop meanwhile, and then returns it to the caller,
    /// so only one thread runs at any time. The task must complete before <see cref="Run"/> can return.
    /// </summary>
    public void Block(Task until)
    {
        Thread caller = Thread.CurrentThread;
        if (_thread != caller)
        {
            Task.WaitAny(until);
            return;
        }

        TaskCompletionSource resumed = new();
        ActionRunnable resume = new(() =>
        {
            _thread = caller;
            resumed.SetResult();
        });
        _ = until.ContinueWith(_ => Post(resume), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        // If two callers block at once, the new thread may keep the loop. Actors must then still find this clock in Poll.Time.
        (_thread = new Thread(() => ExecutionContext.Run(_ambient!, _ => Pump(), null)) { IsBackground = true }).UnsafeStart();
        resumed.Task.Wait();
    }

    private void Pump()
    {
        long stepped = Stopwatch.GetTimestamp();
        while (_thread == Thread.CurrentThread && _main is not { IsCompleted: true })
        {
            if (_ready.TryDequeue(out IRunnable? work))
            {
                work.Run();
                continue;
            }

            ThreadPool.GetAvailableThreads(out int available, out _);
            _workers = Math.Max(_workers, available);
            TimeSpan waited = Stopwatch.GetElapsedTime(stepped);
            if (!_ready.IsEmpty)
            {
                continue;
            }

            if (_realTimeUsers > 0 ? waited.TotalMilliseconds >= 1 : available == _workers || waited > BlockedAfter)
            {
                Advance(_realTimeUsers > 0 ? 1 : available == _workers ? 1000 : (long)BlockedAfter.TotalMilliseconds);
                stepped = Stopwatch.GetTimestamp();
            }
            else
            {
                Thread.Sleep(waited.TotalMilliseconds > 2 || _realTimeUsers > 0 ? 1 : 0);
            }
        }
    }

    // A test runner blocks some threads of the pool for the whole run. They must not count as work.
    private static int IdleWorkers() => Enumerable.Range(0, 20).Max(sample =>
    {
        Thread.Sleep(5);
        ThreadPool.GetAvailableThreads(out int available, out _);
        return available;
    });

    private void Advance(long maxMilliseconds)
    {
        List<Action> due = [];
        lock (_timers)
        {
            long next = _timers.TryPeek(out _, out (long Due, long) first) ? first.Due : long.MaxValue;
            Volatile.Write(ref _milliseconds, Math.Min(next, _milliseconds + maxMilliseconds));
            while (_timers.TryPeek(out _, out first) && first.Due <= _milliseconds)
            {
                due.Add(_timers.Dequeue());
            }
        }

        due.ForEach(action => action());
    }

    private sealed class LoopContext(EventLoop loop) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => loop.Post(new ActionRunnable(() =>
        {
            SetSynchronizationContext(this);
            d(state);
            SetSynchronizationContext(null);
        }));
    }

    private sealed class LoopTimer(EventLoop loop, Action fire) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            int version = Interlocked.Increment(ref _version);
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                loop.After(dueTime, () =>
                {
                    if (version == Volatile.Read(ref _version))
                    {
                        Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
                        fire();
                    }
                });
            }

            return true;
        }

        public void Dispose() => Interlocked.Increment(ref _version);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
