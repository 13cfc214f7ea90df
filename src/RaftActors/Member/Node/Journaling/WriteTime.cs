namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>How long writes take, as a moving average: each new one counts for an eighth.</summary>
internal sealed class WriteTime
{
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private TimeSpan _average;

    /// <summary>When the latest write was confirmed.</summary>
    public TimeSpan Last { get; private set; }

    public void Note(TimeSpan now, TimeSpan since)
    {
        _average += (now - since - _average) / 8;
        Last = now;
    }

    /// <summary>What it was is forgotten when nothing is written.</summary>
    public TimeSpan At(TimeSpan now) => now - Last > Memory ? TimeSpan.Zero : _average;
}
