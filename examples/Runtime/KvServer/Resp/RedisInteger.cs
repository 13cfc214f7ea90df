namespace KvServer.Resp;

/// <summary>Redis counts in 64 bits, and refuses to wrap.</summary>
internal static class RedisInteger
{
    public const string Overflow = "increment or decrement would overflow";

    public static bool TryAdd(long number, long delta, out long sum)
    {
        sum = unchecked(number + delta);
        return ((number ^ sum) & (delta ^ sum)) >= 0;
    }
}
