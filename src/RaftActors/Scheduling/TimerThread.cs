using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using RaftActors.Threads;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// The scheduler of a node's actor system (serializers.conf). Akka's own runs on the thread pool, so an application that exhausts the pool
/// would stop the heartbeats. This one has a thread, and otherwise behaves alike: timers fire one at a time at the end of their tick, a
/// repeating timer makes up for missed ticks and ends if it throws, and those that are left at the shutdown fire once.
/// </summary>
internal sealed class TimerThread : SchedulerBase, IDateTimeOffsetNowTimeProvider, OwnThread.IRealTime, IDisposable
{
    // Cancelled timers are dropped this often, so that those with a long delay do not keep their messages alive.
    private const int SweepEveryTicks = 512;

    // Akka's scheduler is never started. It validates the settings, and has the clocks that Akka compares ours with.
    private readonly HashedWheelTimerScheduler _clocks;
    private readonly TimeSpan _tickDuration;
    private readonly ConcurrentQueue<Entry> _added = new();
    private readonly ThreadSignal _stop = new();
    private readonly TaskCompletionSource _stopped = new();

    // The timers by their tick, and then in the order of their arrival. They belong to the thread until it has stopped.
    private PriorityQueue<Entry, (long Tick, long Order)> _waiting = new();
    private long _order;
    private bool _isStarted;
    private bool _isDisposed;

    public TimerThread(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        _clocks = new HashedWheelTimerScheduler(config, log);
        _tickDuration = config.GetTimeSpan("akka.scheduler.tick-duration");
    }

    public override TimeSpan MonotonicClock => _clocks.MonotonicClock;

    public override TimeSpan HighResMonotonicClock => _clocks.HighResMonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true) || !Volatile.Read(ref _isStarted))
        {
            return;
        }

        _clocks.Dispose();
        _stop.Set();
        if (_stopped.Task.Wait(SchedulerConfig.GetTimeSpan("akka.scheduler.shutdown-timeout")))
        {
            TakeAdded();
            while (_waiting.TryDequeue(out Entry? left, out _))
            {
                TryFire(left);
            }
        }
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    private long TickAfter(TimeSpan delay) => (long)(((Int128)HighResMonotonicClock.Ticks + delay.Ticks) / _tickDuration.Ticks);

    private void Add(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        if (Volatile.Read(ref _isDisposed))
        {
            throw new SchedulerException("A timer cannot be set, because the actor system has terminated.");
        }

        _added.Enqueue(new Entry(TickAfter(delay), interval, action, cancelable));
        if (!Volatile.Read(ref _isStarted) && !Interlocked.Exchange(ref _isStarted, true))
        {
            new Thread(Run) { IsBackground = true, Name = "raft-timers" }.UnsafeStart();
        }
    }

    private void Run()
    {
        for (long tick = TickAfter(TimeSpan.Zero); WaitForEndOf(tick); tick++)
        {
            TakeAdded();
            FireDue(tick);
            if (tick % SweepEveryTicks == 0 && _waiting.UnorderedItems.Any(static item => item.Element.IsCancelled))
            {
                _waiting = new(_waiting.UnorderedItems.Where(static item => !item.Element.IsCancelled));
            }
        }

        _stopped.SetResult();
    }

    /// <summary>False if the scheduler is disposed.</summary>
    private bool WaitForEndOf(long tick)
    {
        TimeSpan left = TimeSpan.FromTicks(_tickDuration.Ticks * (tick + 1)) - HighResMonotonicClock;
        return !_stop.Wait(left > TimeSpan.Zero ? left : TimeSpan.Zero);
    }

    private void TakeAdded()
    {
        // The count is fixed first, so that a flood of new timers cannot hold up those that are due.
        for (int count = _added.Count; count > 0 && _added.TryDequeue(out Entry? entry); count--)
        {
            if (!entry.IsCancelled)
            {
                _waiting.Enqueue(entry, (entry.FirstTick, _order++));
            }
        }
    }

    private void FireDue(long tick)
    {
        while (_waiting.TryPeek(out Entry? entry, out (long Tick, long Order) due) && due.Tick <= tick)
        {
            _waiting.Dequeue();
            if (TryFire(entry) && entry.Interval > TimeSpan.Zero)
            {
                _waiting.Enqueue(entry, (tick + Math.Max(1, entry.Interval.Ticks / _tickDuration.Ticks), _order++));
            }
        }
    }

    private bool TryFire(Entry entry)
    {
        if (entry.IsCancelled)
        {
            return false;
        }

        try
        {
            entry.Action();
            return true;
        }
        catch (SchedulerException) when (Volatile.Read(ref _isDisposed))
        {
            // The timer has tried to set its successor.
            return false;
        }
        catch (Exception e)
        {
            TimerLogLines.ActionFailed(Log, e);
            return false;
        }
    }

    /// <summary>A timer. Its interval is zero unless it repeats.</summary>
    private sealed record Entry(long FirstTick, TimeSpan Interval, Action Action, ICancelable? Cancelable)
    {
        public bool IsCancelled => Cancelable?.IsCancellationRequested == true;
    }
}
