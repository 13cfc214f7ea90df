namespace RaftActors.Sqlite.Clients;

/// <summary>The work of one transaction on a <see cref="Draft"/>. Reads do not count, because no member repeats them.</summary>
internal sealed class WriteCost
{
    private const long SlowSteps = 5_000_000;

    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(100);

    public long Steps { get; set; }

    /// <summary>The steps that the writes may take beyond the limit, so that the mere size of their values never reaches that.</summary>
    public long FreeSteps { get; set; }

    public TimeSpan Time { get; set; }

    /// <inheritdoc cref="Native.RegexpFunction.TimeOfSlowMatches"/>
    public TimeSpan TimeOfSlowMatches { get; set; }

    /// <summary>The writes have taken so long that queries would notice if a member repeated them.</summary>
    public bool IsSlow => Steps > SlowSteps || Time > SlowTime;
}
