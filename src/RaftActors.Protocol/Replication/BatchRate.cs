namespace RaftActors.Protocol;

/// <summary>How busy a leader is, from one heartbeat to the next.</summary>
/// <param name="start">When it began to lead.</param>
internal sealed class BatchRate(TimeSpan start)
{
    private TimeSpan _since = start;
    private long _batches;

    /// <summary>Batches a second in the last period.</summary>
    public long PerSecond { get; private set; }

    /// <summary>A batch was appended.</summary>
    public void Add() => _batches++;

    /// <summary>A period ends, and the next begins.</summary>
    public void Measure(TimeSpan now)
    {
        PerSecond = _batches * TimeSpan.TicksPerSecond / Math.Max(1, (now - _since).Ticks);
        _batches = 0;
        _since = now;
    }
}
