namespace RaftActors.Logs;

/// <summary>Lets one line per interval through and counts the others. Thread-safe.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal sealed class RateLimitedLog(TimeSpan interval)
{
    private readonly Lock _guard = new();
    private TimeSpan? _last;
    private long _suppressed;

    /// <summary>For the progress of work: a line every few seconds. Given its start, short work gets none.</summary>
    public static RateLimitedLog ForProgress(TimeSpan? start) => new(TimeSpan.FromSeconds(5)) { _last = start };

    /// <summary>True when a line may be written now; <paramref name="suppressed"/> tells how many were not since the last one.</summary>
    public bool MayWrite(TimeSpan now, out long suppressed)
    {
        lock (_guard)
        {
            suppressed = _suppressed;
            if (_last is { } last && now - last < interval)
            {
                _suppressed++;
                return false;
            }

            _last = now;
            _suppressed = 0;
            return true;
        }
    }
}
