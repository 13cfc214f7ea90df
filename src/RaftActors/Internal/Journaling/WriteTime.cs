namespace RaftActors.Internal.Journaling;

/// <summary>How long writes take, as a moving average: each new one counts for an eighth.</summary>
internal sealed class WriteTime
{
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private TimeSpan _average;
    private TimeSpan _last;

    public void Note(TimeSpan now, TimeSpan since)
    {
        _average += (now - since - _average) / 8;
        _last = now;
    }

    /// <summary>What it was is forgotten when nothing is written.</summary>
    public TimeSpan At(TimeSpan now) => now - _last > Memory ? TimeSpan.Zero : _average;
}
