using System.Collections.Concurrent;

namespace RaftActors.Internal.Members;

/// <summary>Where members were missed lately, by all streams of a node: what a thousand of them notice at once is logged for one.</summary>
internal sealed class MissingAddresses(TimeSpan interval)
{
    private readonly ConcurrentDictionary<string, RateLimitedLog> _logs = new(StringComparer.Ordinal);

    /// <summary>True for the first stream that misses somebody there in this interval.</summary>
    public bool MayLog(string address, TimeSpan now) =>
        _logs.GetOrAdd(address, static (_, interval) => new RateLimitedLog(interval), interval).MayWrite(now, out _);
}
