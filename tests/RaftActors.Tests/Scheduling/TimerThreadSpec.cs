using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Scheduling;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Scheduling;

/// <summary>Our scheduler also runs the application's timers, so Akka's own is its specification and takes the same tests.</summary>
[Trait("Tier", "Quick")]
public sealed class TimerThreadSpec
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    public static TheoryData<bool> IsOurs => [true, false];

    [Fact]
    public async Task A_node_must_run_its_timers_outside_of_the_pool()
    {
        using ActorSystem system = ActorSystem.Create("timers", RaftSettings.Serializers());
        TaskCompletionSource<string?> thread = new(TaskCreationOptions.RunContinuationsAsynchronously);

        system.Scheduler.Advanced.ScheduleOnce(Tick, () => thread.SetResult(Thread.CurrentThread.Name));

        Assert.Equal("raft-timers", await thread.Task.WaitAsync(Poll.Limit));
    }

    [Theory]
    [MemberData(nameof(IsOurs))]
    public async Task Timers_must_fire_in_order_and_never_early(bool isOurs)
    {
        using IDisposable owner = Create(isOurs, out IScheduler scheduler);
        ConcurrentQueue<(int Number, bool IsEarly)> fired = new();
        foreach (int number in Enumerable.Range(0, 100))
        {
            TimeSpan delay = TimeSpan.FromMilliseconds(number / 2);
            TimeSpan due = scheduler.HighResMonotonicClock + delay;
            scheduler.Advanced.ScheduleOnce(delay, () => fired.Enqueue((number, scheduler.HighResMonotonicClock < due)));
        }

        await Poll.UntilAsync(() => fired.Count == 100);
        Assert.Equal(Enumerable.Range(0, 100).Select(number => (number, false)), fired);
    }

    [Theory]
    [MemberData(nameof(IsOurs))]
    public async Task A_timer_must_repeat_until_it_throws_or_is_cancelled(bool isOurs)
    {
        using IDisposable owner = Create(isOurs, out IScheduler scheduler);
        using Cancelable cancelable = new(scheduler);
        int[] runs = new int[3];
        scheduler.Advanced.ScheduleRepeatedly(Tick, Tick, () => ArgumentOutOfRangeException.ThrowIfEqual(++runs[0], 3));
        scheduler.Advanced.ScheduleRepeatedly(Tick, Tick, CancelAtSecondRun, cancelable);
        scheduler.Advanced.ScheduleRepeatedly(Tick, Tick, () => runs[2]++);

        await Poll.UntilAsync(() => Volatile.Read(ref runs[2]) > 10);
        Assert.Equal([3, 2], runs[..2]);

        void CancelAtSecondRun()
        {
            if (++runs[1] == 2)
            {
                cancelable.Cancel();
            }
        }
    }

    [Theory]
    [MemberData(nameof(IsOurs))]
    public void The_shutdown_must_fire_the_remaining_timers_and_refuse_new_ones(bool isOurs)
    {
        IDisposable owner = Create(isOurs, out IScheduler scheduler);
        List<string> fired = [];
        scheduler.Advanced.ScheduleOnce(TimeSpan.FromDays(1), () => fired.Add("left"));
        scheduler.Advanced.ScheduleOnceCancelable(TimeSpan.FromDays(1), () => fired.Add("cancelled")).Cancel();

        owner.Dispose();

        Assert.Equal(["left"], fired);
        Assert.Throws<SchedulerException>(() => scheduler.Advanced.ScheduleOnce(Tick, () => fired.Add("late")));
    }

    private static IDisposable Create(bool isOurs, out IScheduler scheduler)
    {
        Config config = ConfigurationFactory.Default();
        scheduler = isOurs ? new TimerThread(config, NoLogger.Instance) : new HashedWheelTimerScheduler(config, NoLogger.Instance);
        return (IDisposable)scheduler;
    }
}
