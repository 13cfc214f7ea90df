namespace RaftActors.Internal.Client.Published;

/// <summary>
/// When the entries after the previous mark were committed, by one member's wall clock. Backups store these marks, so that a stream can be
/// restored to a point in time.
/// </summary>
/// <param name="Index">The last of these entries.</param>
/// <param name="Time">Unix milliseconds. None was committed later.</param>
/// <param name="Slack">How many milliseconds earlier they may have been committed: 0 on their leader, or <see cref="Unknown"/>.</param>
internal readonly record struct CommitMark(long Index, long Time, int Slack)
{
    /// <summary>
    /// The value of <c>Slack</c> for entries that may have been committed at any time before <c>Time</c>, as after a restart or a change of
    /// leader.
    /// </summary>
    public const int Unknown = int.MaxValue;

    /// <summary>
    /// The lower bound of this mark's commit times, in Unix milliseconds: none of its entries was committed at or before it. 0 if that is
    /// not known.
    /// </summary>
    public long After => Slack == Unknown ? 0 : Time - Slack - 1;

    /// <summary>
    /// Merges this mark with the next into one that has the later time, and enough slack (how much earlier an entry may have been
    /// committed) to cover the entries of both.
    /// </summary>
    public CommitMark Join(CommitMark next) =>
        next with { Slack = (int)Math.Clamp(Slack + Math.Max(0, next.Time - Time), next.Slack, Unknown) };
}
