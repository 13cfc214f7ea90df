using RaftActors.Bench;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Counts the acknowledged writes. Thread-safe.</summary>
internal sealed class Traffic
{
    private readonly LatencyHistogram _recent = new();

    public long Writes { get; private set; }

    public long Keys { get; private set; }

    /// <param name="ticks">Of the stopwatch, from the first attempt to the answer.</param>
    public void Record(long ticks, bool hasKey)
    {
        lock (_recent)
        {
            _recent.Record(ticks);
            (Writes, Keys) = (Writes + 1, Keys + (hasKey ? 1 : 0));
        }
    }

    /// <summary>The writes since the last call, and their 99th percentile in ms.</summary>
    public (long Count, double P99) TakeRecent()
    {
        lock (_recent)
        {
            (long, double) recent = (_recent.Count, _recent.Percentile(0.99));
            _recent.Clear();
            return recent;
        }
    }
}
