namespace RaftActors.Sqlite.Clients;

/// <summary>The work of one transaction's writes on a <see cref="Draft"/>. Reads do not count, because no member repeats them.</summary>
internal sealed class WriteCost
{
    /// <summary>
    /// The number of SQLite's steps beyond which a transaction's writes count as slow, so that members apply its changed rows instead of
    /// repeating its SQL.
    /// </summary>
    private const long SlowSteps = 5_000_000;

    /// <summary>
    /// The time beyond which a transaction's writes count as slow, so that members apply its changed rows instead of repeating its SQL.
    /// </summary>
    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(100);

    /// <summary>How many steps of SQLite's virtual machine the finished writes have taken, as the work meter counts them.</summary>
    public long Steps { get; set; }

    /// <summary>
    /// The steps of SQLite that the writes may take beyond the limit on steps, in proportion to the size of their values. So a write is
    /// never interrupted as endless merely because its values are large.
    /// </summary>
    public long FreeSteps { get; set; }

    /// <summary>
    /// How long the transaction's finished writes have taken together. It helps to decide whether they are too slow for members to repeat.
    /// </summary>
    public TimeSpan Time { get; set; }

    /// <summary>
    /// How long the writes have spent in slow matches of regular expressions. A commit is refused if members would have to repeat too much
    /// of that.
    /// </summary>
    public TimeSpan TimeOfSlowMatches { get; set; }

    /// <summary>
    /// True if the writes have taken so long that queries would notice if a member repeated them. Members then apply the commit's changed
    /// rows instead of its SQL, if the commit carries them.
    /// </summary>
    public bool IsSlow => Steps > SlowSteps || Time > SlowTime;
}
