using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace RaftActors.Tests.Shared;

/// <summary>Waits in real time for a condition that another thread or process brings about and does not signal.</summary>
internal static class Poll
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    public static Task UntilAsync(
        Func<bool> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        UntilAsync(() => Task.FromResult(condition()), timeout, what);

    public static Task UntilAsync(
        Func<Task<bool>> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        UntilAsync(condition, holds => holds, timeout, what);

    /// <summary>Returns the first value read that satisfies the condition. A timeout reports the last one.</summary>
    public static async Task<T> UntilAsync<T>(
        Func<Task<T>> read,
        Func<T, bool> condition,
        TimeSpan? timeout = null,
        [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            T value = await read().ConfigureAwait(false);
            if (condition(value))
            {
                return value;
            }

            if (Stopwatch.GetElapsedTime(started) > (timeout ?? DefaultTimeout))
            {
                string last = value is IEnumerable<object> items ? string.Join('\n', items) : $"{value}";
                throw new TimeoutException($"Not true within {timeout ?? DefaultTimeout}: {what}\nLast value: {last}");
            }

            await Task.Delay(Interval).ConfigureAwait(false);
        }
    }
}
