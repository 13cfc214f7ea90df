using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>An actor system's scheduler on the clock of the <see cref="EventLoop"/>.</summary>
internal sealed class LoopScheduler(Config config, ILoggingAdapter log)
    : SchedulerBase(config, log), IDateTimeOffsetNowTimeProvider, IDisposable
{
    private readonly Machine _machine = Machine.Of(config);
    private bool _isDisposed;

    /// <summary>Work runs only at multiples of this. Akka's scheduler has 10 ms by default.</summary>
    public int TickMilliseconds { get; set; } = 1;

    public override TimeSpan MonotonicClock => EventLoop.Current.Now;

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow + _machine.ClockOffset;

    public void Dispose() => _isDisposed = true;

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        Plan(delay, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        Plan(initialDelay, () => receiver.Tell(message, sender), cancelable, interval);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) => Plan(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        Plan(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        Plan(initialDelay, action, cancelable, interval);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        Plan(initialDelay, action.Run, cancelable, interval);

    private TimeSpan UntilTickAfter(TimeSpan delay)
    {
        double now = MonotonicClock.TotalMilliseconds;
        return TimeSpan.FromMilliseconds((Math.Ceiling((now + delay.TotalMilliseconds) / TickMilliseconds) * TickMilliseconds) - now);
    }

    private void Plan(TimeSpan delay, Action action, ICancelable? cancelable, TimeSpan? interval = null) =>
        EventLoop.Current.After(UntilTickAfter(delay), () =>
        {
            if (!_isDisposed && cancelable is not { IsCancellationRequested: true })
            {
                action();
                if (interval is { } next)
                {
                    Plan(next, action, cancelable, next);
                }
            }
        });
}
