namespace RaftActors.Protocol;

/// <summary>Measures how many batches a second a leader appends, from one heartbeat to the next.</summary>
/// <param name="start">When the member became the leader.</param>
internal sealed class BatchRate(TimeSpan start)
{
    /// <summary>When the current measuring period began.</summary>
    private TimeSpan _since = start;

    /// <summary>The number of batches that were appended in the current measuring period.</summary>
    private long _batches;

    /// <summary>
    /// The batches that the leader appended per second between its last two heartbeats; 0 before the first. The leader delays entries for
    /// slow peers only at a high rate, and reduces its heartbeats only at a low one.
    /// </summary>
    public long PerSecond { get; private set; }

    /// <summary>Counts a batch that the leader has appended, for the rate that the next heartbeat computes.</summary>
    public void Add() => _batches++;

    /// <summary>Ends the measuring period, computes <see cref="PerSecond"/> from it, and begins the next one.</summary>
    public void Measure(TimeSpan now)
    {
        PerSecond = _batches * TimeSpan.TicksPerSecond / Math.Max(1, (now - _since).Ticks);
        _batches = 0;
        _since = now;
    }
}
