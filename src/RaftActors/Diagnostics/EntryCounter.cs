namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// Counts the entries between two log indexes, for lags. Their difference is no count: after a restore or a forced recovery, the log skips
/// trillions of indexes (<see cref="Epochs"/>). Immutable, so that other threads than the node's can use what it knew at one moment.
/// </summary>
/// <param name="Base">The index after which the log began.</param>
/// <param name="Last">Its last index.</param>
/// <param name="Gaps">The indexes that it skipped in between: from <c>First</c> up to, but without, <c>Entry</c>.</param>
internal sealed record EntryCounter(LogIndex Base, LogIndex Last, (LogIndex First, LogIndex Entry)[] Gaps)
{
    /// <summary>For a member whose log is not known.</summary>
    public static EntryCounter WithoutLog { get; } = new(LogIndex.Zero, LogIndex.Zero, []);

    /// <summary>Each status takes one. Nearly every log has no gap, and is then not searched.</summary>
    public static EntryCounter Of(RaftCore core)
    {
        LogIndex logBase = core.LogBase.Index;
        LogIndex last = core.LastEntry.Index;
        return new EntryCounter(logBase, last, HasGap(core, logBase, last) ? [.. FindGaps(core, logBase, last)] : []);
    }

    /// <summary>The entries after one index up to another, without a log to go by. Null if indexes may have been skipped there.</summary>
    public static long? Between(long after, long last) =>
        Epochs.MayBeApart(new LogIndex(after), new LogIndex(last)) ? null : Math.Max(0, last - after);

    /// <summary>
    /// The entries after one index up to another. It is exact within the log. A range outside of it that may have a gap counts as one
    /// entry, so the result is never too high.
    /// </summary>
    public long Count(LogIndex after, LogIndex last)
    {
        if (last <= after)
        {
            return 0;
        }

        long from = Math.Clamp(Base.Value, after.Value, last.Value);
        long to = Math.Clamp(Last.Value, from, last.Value);
        long skipped = Gaps.Sum(gap => Math.Max(0, Math.Min(gap.Entry.Value - 1, to) - Math.Max(gap.First.Value - 1, from)));
        return (Between(after.Value, from) ?? 1) + (to - from - skipped) + (Between(to, last.Value) ?? 1);
    }

    private static bool HasGap(RaftCore core, LogIndex after, LogIndex last) => core.CountEntries(after, last) < last - after;

    private static IEnumerable<(LogIndex First, LogIndex Entry)> FindGaps(RaftCore core, LogIndex after, LogIndex last)
    {
        while (HasGap(core, after, last))
        {
            LogIndex first = FindGap(core, after, last);
            after = core.EntryFrom(first);
            yield return (first, after);
        }
    }

    /// <summary>Finds the first skipped index of a range that has one, by bisection.</summary>
    private static LogIndex FindGap(RaftCore core, LogIndex after, LogIndex last)
    {
        while (last - after > 1)
        {
            LogIndex middle = after + ((last - after) / 2);
            if (HasGap(core, after, middle))
            {
                last = middle;
            }
            else
            {
                after = middle;
            }
        }

        return last;
    }
}
