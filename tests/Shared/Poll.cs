using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace RaftActors.Tests.Shared;

/// <summary>Waits for a condition that another thread or process brings about and does not signal.</summary>
internal static class Poll
{
    /// <summary>The time limit of every wait that is expected to succeed. Only a failing test waits this long.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    public static Task UntilAsync(
        Func<bool> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        UntilAsync(() => Task.FromResult(condition()), timeout, what);

    public static Task UntilAsync(
        Func<Task<bool>> condition, TimeSpan? timeout = null, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        UntilAsync(condition, holds => holds, timeout, what);

    /// <summary>Returns the first value read that satisfies the condition. A timeout reports the last one.</summary>
    /// <param name="hasProgressed">Is asked when the time is up. If it returns true, the time begins again.</param>
    public static async Task<T> UntilAsync<T>(
        Func<Task<T>> read,
        Func<T, bool> condition,
        TimeSpan? timeout = null,
        [CallerArgumentExpression(nameof(condition))] string what = "",
        Func<bool>? hasProgressed = null)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            // Taken before the read, so that a pause of the process is always followed by one more attempt.
            bool isLast = Stopwatch.GetElapsedTime(started) > (timeout ?? Limit);
            T value = await read().ConfigureAwait(false);
            if (condition(value))
            {
                return value;
            }

            if (isLast && hasProgressed?.Invoke() == true)
            {
                started = Stopwatch.GetTimestamp();
            }
            else if (isLast)
            {
                string last = value is IEnumerable<object> items ? string.Join('\n', items) : $"{value}";
                throw new TimeoutException($"Not true within {timeout ?? Limit}: {what}\nLast value: {last}");
            }

            await PauseAsync(started).ConfigureAwait(false);
        }
    }

    /// <summary>Repeats a call while it fails with a transient exception. After <see cref="Limit"/> that exception escapes.</summary>
    public static async Task<T> RetryAsync<T>(Func<Task<T>> call, Func<Exception, bool> isTransient)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            bool isLast = Stopwatch.GetElapsedTime(started) > Limit;
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (Exception e) when (!isLast && isTransient(e))
            {
                await PauseAsync(started).ConfigureAwait(false);
            }
        }
    }

    // A long wait asks less often, because asking takes processor time from what it waits for.
    private static Task PauseAsync(long started) =>
        Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(Stopwatch.GetElapsedTime(started).TotalMilliseconds / 20, 10, 100)));
}
