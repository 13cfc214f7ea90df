using System.Runtime.CompilerServices;
using RaftActors.Determinism.Scheduling;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Delays, time limits and timers, in virtual time.</summary>
[Replaces(typeof(Task), typeof(Task<>), typeof(CancellationTokenSource), typeof(Timer), typeof(PeriodicTimer),
    "RaftActors.Internal.Scheduling.WorkScheduler")]
public static class Timers
{
    private static readonly ConditionalWeakTable<object, LoopTimer> Attached = [];

    public static Task Delay(int milliseconds) => Delay(milliseconds, CancellationToken.None);

    public static Task Delay(int milliseconds, CancellationToken token) => Delay(TimeSpan.FromMilliseconds(milliseconds), token);

    public static Task Delay(TimeSpan delay) => Delay(delay, CancellationToken.None);

    public static Task Delay(TimeSpan delay, CancellationToken token) => Delay(delay, Clocks.System(), token);

    public static Task Delay(TimeSpan delay, TimeProvider time) => Task.Delay(delay, time);

    // A cancelled Task.Delay would run its continuations on the thread pool.
    public static Task Delay(TimeSpan delay, TimeProvider time, CancellationToken token) =>
        token.IsCancellationRequested ? Task.FromCanceled(token) : Task.Delay(delay, time, CancellationToken.None).WaitAsync(token);

    public static Task WaitAsync(Task task, TimeSpan limit) => task.WaitAsync(limit, Clocks.System());

    public static Task WaitAsync(Task task, TimeSpan limit, CancellationToken token) => task.WaitAsync(limit, Clocks.System(), token);

    public static Task<T> WaitAsync<T>(Task<T> task, TimeSpan limit) => task.WaitAsync(limit, Clocks.System());

    public static Task<T> WaitAsync<T>(Task<T> task, TimeSpan limit, CancellationToken token) =>
        task.WaitAsync(limit, Clocks.System(), token);

    public static CancellationTokenSource NewCancellationTokenSource(int milliseconds) =>
        NewCancellationTokenSource(TimeSpan.FromMilliseconds(milliseconds));

    public static CancellationTokenSource NewCancellationTokenSource(TimeSpan delay) => NewCancellationTokenSource(delay, Clocks.System());

    public static CancellationTokenSource NewCancellationTokenSource(TimeSpan delay, TimeProvider time) => new TimedSource(delay, time);

    public static void CancelAfter(CancellationTokenSource source, int milliseconds) =>
        CancelAfter(source, TimeSpan.FromMilliseconds(milliseconds));

    public static void CancelAfter(CancellationTokenSource source, TimeSpan delay)
    {
        if (source is TimedSource)
        {
            source.CancelAfter(delay);
        }
        else if (!source.Token.IsCancellationRequested)
        {
            Attached.GetValue(source, _ => new LoopTimer(() => TryCancel(source), Timeout.InfiniteTimeSpan)).Change(delay, default);
        }
    }

    // Saves the timer an exception.
    public static void Dispose(CancellationTokenSource source)
    {
        source.Dispose();
        if (Attached.TryGetValue(source, out LoopTimer? timer))
        {
            timer.Dispose();
        }
    }

    // The token must be cancelled when this returns, so the callbacks run here too.
    public static Task CancelAsync(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
            return Task.CompletedTask;
        }
        catch (Exception e) when (e is AggregateException or ObjectDisposedException)
        {
            return Task.FromException(e);
        }
    }

    public static PeriodicTimer NewPeriodicTimer(TimeSpan period) => new(period, Clocks.System());

    public static Timer NewTimer(TimerCallback callback, object? state, int dueTime, int period) =>
        NewTimer(callback, state, TimeSpan.FromMilliseconds(dueTime), TimeSpan.FromMilliseconds(period));

    // The class is sealed. The real timer never fires, and only tells whether it has been disposed.
    public static Timer NewTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Timer handle = new(callback);
        Attached.Add(handle, new LoopTimer(Fire, dueTime, period));
        return handle;

        void Fire()
        {
            if (handle.Change(Timeout.Infinite, Timeout.Infinite))
            {
                callback(state);
            }
            else
            {
                Change(handle, Timeout.Infinite, Timeout.Infinite);
            }
        }
    }

    public static bool Change(Timer handle, int dueTime, int period) =>
        Change(handle, TimeSpan.FromMilliseconds(dueTime), TimeSpan.FromMilliseconds(period));

    public static bool Change(Timer handle, TimeSpan dueTime, TimeSpan period) =>
        Attached.TryGetValue(handle, out LoopTimer? timer) && timer.Change(dueTime, period);

    private static void TryCancel(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // A using statement has disposed it, which would have stopped its own timer.
        }
    }

    private sealed class TimedSource(TimeSpan delay, TimeProvider time) : CancellationTokenSource(delay, time);
}
