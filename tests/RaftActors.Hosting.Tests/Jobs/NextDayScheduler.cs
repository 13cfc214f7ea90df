using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace RaftActors.Hosting.Tests.Jobs;

/// <summary>Akka's scheduler with a date that starts on the day after the jobs were written: their keys and timers depend on it.</summary>
public sealed class NextDayScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDisposable
{
    private static readonly TimeSpan Offset = new DateTimeOffset(2026, 12, 27, 0, 0, 0, TimeSpan.Zero) - DateTimeOffset.UtcNow;

    private readonly HashedWheelTimerScheduler _real = new(config, log);

    public override TimeSpan MonotonicClock => _real.MonotonicClock;

    public override TimeSpan HighResMonotonicClock => _real.HighResMonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow + Offset;

    private IScheduler Real => _real;

    public void Dispose() => _real.Dispose();

    protected override void InternalScheduleTellOnce(TimeSpan delay, ICanTell to, object message, IActorRef sender, ICancelable cancel) =>
        Real.ScheduleTellOnce(delay, to, message, sender, cancel);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan delay, TimeSpan interval, ICanTell to, object message, IActorRef sender, ICancelable cancel) =>
        Real.ScheduleTellRepeatedly(delay, interval, to, message, sender, cancel);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancel) =>
        Real.Advanced.ScheduleOnce(delay, action, cancel);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancel) =>
        Real.Advanced.ScheduleOnce(delay, action, cancel);

    protected override void InternalScheduleRepeatedly(TimeSpan delay, TimeSpan interval, Action action, ICancelable cancel) =>
        Real.Advanced.ScheduleRepeatedly(delay, interval, action, cancel);

    protected override void InternalScheduleRepeatedly(TimeSpan delay, TimeSpan interval, IRunnable action, ICancelable cancel) =>
        Real.Advanced.ScheduleRepeatedly(delay, interval, action, cancel);
}
