using System.Diagnostics;
using RaftActors.Determinism.Scheduling;

namespace RaftActors.Determinism.Substitutes;

/// <summary>The monotonic clocks and <see cref="DateTime"/>, in virtual time. Every run begins at the same date.</summary>
[Replaces(typeof(Stopwatch), typeof(DateTime), typeof(TimeProvider), typeof(Environment))]
public static class Clocks
{
    // A step takes no time. One that keeps reading the clock is waiting for it, and sleeps after this many reads.
    private const int ReadsPerMillisecond = 5000;

    private static readonly DateTime Origin = new(2030, 1, 1, 0, 0, 0, DateTimeKind.Utc);
    private static readonly VirtualTime Provider = new();
    private static (EventLoop? Loop, long Step, int Count) _reads;

    public static TimeProvider System() => Provider;

    public static DateTime UtcNow() => Origin + Read();

    public static DateTime Now() => DateTime.SpecifyKind(UtcNow(), DateTimeKind.Local);

    public static long TickCount64() => Monotonic().Ticks / TimeSpan.TicksPerMillisecond;

    public static int TickCount() => (int)TickCount64();

    public static long GetTimestamp() => TickCount64() * (Stopwatch.Frequency / 1000);

    public static TimeSpan GetElapsedTime(long start) => Stopwatch.GetElapsedTime(start, GetTimestamp());

    public static Stopwatch NewStopwatch() => new VirtualStopwatch();

    public static Stopwatch StartNew() => new VirtualStopwatch { Since = Monotonic() };

    public static void Start(Stopwatch watch) => Of(watch).Since ??= Monotonic();

    public static void Stop(Stopwatch watch) => (Of(watch).Before, Of(watch).Since) = (Elapsed(watch), null);

    public static void Restart(Stopwatch watch) => (Of(watch).Before, Of(watch).Since) = (TimeSpan.Zero, Monotonic());

    public static bool IsRunning(Stopwatch watch) => Of(watch).Since is not null;

    public static TimeSpan Elapsed(Stopwatch watch) => Of(watch).Before + ((Monotonic() - Of(watch).Since) ?? TimeSpan.Zero);

    public static long ElapsedMilliseconds(Stopwatch watch) => Elapsed(watch).Ticks / TimeSpan.TicksPerMillisecond;

    public static long ElapsedTicks(Stopwatch watch) => ElapsedMilliseconds(watch) * (Stopwatch.Frequency / 1000);

    private static VirtualStopwatch Of(Stopwatch watch) => (VirtualStopwatch)watch;

    private static TimeSpan Monotonic() => EventLoop.Current.Uptime + Read();

    private static TimeSpan Read()
    {
        EventLoop loop = EventLoop.Current;
        if (_reads.Loop != loop || _reads.Step != loop.Steps)
        {
            _reads = (loop, loop.Steps, 0);
        }
        else if (++_reads.Count > ReadsPerMillisecond && ThreadTurns.IsScheduled)
        {
            Threads.Sleep(1);
        }

        return loop.Now;
    }

    [Replaces(typeof(DateTimeOffset))]
    public static class WithOffset
    {
        public static DateTimeOffset UtcNow() => Clocks.UtcNow();

        public static DateTimeOffset Now() => Clocks.UtcNow();
    }

    private sealed class VirtualStopwatch : Stopwatch
    {
        public TimeSpan Before { get; set; }

        public TimeSpan? Since { get; set; }
    }

    private sealed class VirtualTime : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

        public override long GetTimestamp() => Clocks.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => UtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new LoopTimer(() => callback(state), dueTime, period);
    }
}
