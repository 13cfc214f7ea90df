namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>The moving average of the durations of journal writes. Each new write has a weight of one eighth.</summary>
internal sealed class WriteTime
{
    /// <summary>After this long without a confirmed write, the average is out of date, and is reported as zero.</summary>
    private static readonly TimeSpan IdleExpiry = TimeSpan.FromSeconds(5);

    /// <summary>The exponential moving average of the durations of all journal writes so far, by which a slow disk is recognized.</summary>
    private TimeSpan _average;

    /// <summary>
    /// When the journal confirmed its latest write, on the node's clock. It shows how long the disk has been silent or idle.
    /// </summary>
    public TimeSpan Last { get; private set; }

    /// <summary>Adds a write that began at <paramref name="since"/> and was confirmed <paramref name="now"/> to the average.</summary>
    public void Note(TimeSpan now, TimeSpan since)
    {
        _average += (now - since - _average) / 8;
        Last = now;
    }

    /// <summary>The average duration of a write as of this time; zero if no write was confirmed within <see cref="IdleExpiry"/>.</summary>
    public TimeSpan At(TimeSpan now) => now - Last > IdleExpiry ? TimeSpan.Zero : _average;
}
