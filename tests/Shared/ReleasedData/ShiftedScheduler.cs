using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace RaftActors.Tests.Shared;

/// <summary>Akka's scheduler with another date, so that the keys and timers of released data do not age.</summary>
public sealed class ShiftedScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDisposable
{
    private const string Key = "shifted-scheduler.ticks";

    private readonly TimeSpan _offset = TimeSpan.FromTicks(config.GetLong(Key));
    private readonly HashedWheelTimerScheduler _real = new(config, log);

    public override TimeSpan MonotonicClock => _real.MonotonicClock;

    public override TimeSpan HighResMonotonicClock => _real.HighResMonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow + _offset;

    private IScheduler Real => _real;

    /// <summary>HOCON for all nodes of a cluster, whose clocks then agree.</summary>
    /// <param name="assembly">The one in their process that has this class.</param>
    public static string StartingAt(DateTimeOffset date, string assembly) => $"""
        akka.scheduler.implementation = "{typeof(ShiftedScheduler).FullName}, {assembly}"
        {Key} = {(date - DateTimeOffset.UtcNow).Ticks}
        """;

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
