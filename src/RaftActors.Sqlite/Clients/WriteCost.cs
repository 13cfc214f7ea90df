namespace RaftActors.Sqlite.Clients;

/// <summary>The work of one transaction's writes on a <see cref="Draft"/>. Reads do not count, because no member repeats them.</summary>
internal sealed class WriteCost
{
    /// <summary>The number of SQLite's steps beyond which a transaction's writes count as slow; see <see cref="IsSlow"/>.</summary>
    private const long SlowSteps = 5_000_000;

    /// <summary>The time beyond which a transaction's writes count as slow; see <see cref="IsSlow"/>.</summary>
    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(100);

    /// <summary>How many steps of SQLite's virtual machine the finished writes have taken, as the work meter counts them.</summary>
    public long Steps { get; set; }

    /// <summary>The steps that the writes may take beyond the limit, so that the mere size of their values never reaches that.</summary>
    public long FreeSteps { get; set; }

    /// <summary>How long the finished writes have taken together.</summary>
    public TimeSpan Time { get; set; }

    /// <summary>
    /// How long the writes have spent in slow matches of regular expressions. A commit is refused if members would have to repeat too much
    /// of that.
    /// </summary>
    public TimeSpan TimeOfSlowMatches { get; set; }

    /// <summary>
    /// True if the writes have taken so long that queries would notice if a member repeated them. Members then apply the commit's changed
    /// rows instead of its SQL.
    /// </summary>
    public bool IsSlow => Steps > SlowSteps || Time > SlowTime;
}
