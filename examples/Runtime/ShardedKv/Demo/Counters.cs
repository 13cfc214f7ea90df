using System.Diagnostics;
using System.Globalization;
using StackExchange.Redis;

namespace ShardedKv.Demo;

/// <summary>
/// Clients that count in many keys, and what they know of each: how often it was certainly increased, and how often perhaps.
/// </summary>
internal sealed class Counters(IDatabase database, int keys)
{
    private readonly long[] _certain = new long[keys];
    private readonly long[] _perhaps = new long[keys];

    private long _slowest;

    public long Certain => _certain.Sum();

    public long Perhaps => _perhaps.Sum();

    /// <summary>The longest that an increment has taken since this was asked before.</summary>
    public TimeSpan TakeSlowest() => TimeSpan.FromTicks(Interlocked.Exchange(ref _slowest, 0));

    public Task CountAsync(int clients, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
    {
        for (int i = client; !stop.IsCancellationRequested; i = (i + clients) % keys)
        {
            try
            {
                long begun = Stopwatch.GetTimestamp();
                await database.StringIncrementAsync(KeyOf(i));
                Interlocked.Increment(ref _certain[i]);
                NoteTime(Stopwatch.GetElapsedTime(begun).Ticks);
            }
            catch (RedisServerException e) when (e.Message.StartsWith("TRYAGAIN", StringComparison.Ordinal))
            {
                // Certainly not done.
            }
            catch (Exception e) when (e is RedisException or TimeoutException)
            {
                Interlocked.Increment(ref _perhaps[i]);
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }));

    /// <summary>How many keys have a count that cannot be: something was lost, or done twice.</summary>
    public async Task<int> WrongAsync()
    {
        int wrong = 0;
        for (int i = 0; i < keys; i++)
        {
            long count = await ReadAsync(i);
            wrong += count >= _certain[i] && count <= _certain[i] + _perhaps[i] ? 0 : 1;
        }

        return wrong;
    }

    private void NoteTime(long ticks)
    {
        while (Volatile.Read(ref _slowest) is var known && ticks > known)
        {
            Interlocked.CompareExchange(ref _slowest, ticks, known);
        }
    }

    private static string KeyOf(int i) => string.Create(CultureInfo.InvariantCulture, $"counter:{i}");

    private async Task<long> ReadAsync(int i)
    {
        while (true)
        {
            try
            {
                return (long)await database.StringGetAsync(KeyOf(i));
            }
            catch (Exception e) when (e is RedisException or TimeoutException)
            {
                await Task.Delay(50);
            }
        }
    }
}
