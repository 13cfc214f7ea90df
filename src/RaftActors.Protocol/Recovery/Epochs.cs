namespace RaftActors.Protocol;

/// <summary>
/// Keeps the terms and indexes that follow a restore or a forced recovery above all those of the history that was lost. Nothing that
/// survives knows how far that history went, so the date is used instead: the term leaps to a number that counts time, and the log
/// continues after a gap, at an index that follows from the term.
/// </summary>
/// <remarks>
/// A stream stays behind the date while it averages less than 32 elections and 2^21 entries a second. Indexes stay below 2^53 until 2162.
/// These numbers are part of the format.
/// </remarks>
internal static class Epochs
{
    private const long LowestTerm = 1 << 24;
    private const long HighestTerm = 1L << 44;
    private const int TermsPerSecond = 32;
    private const int IndexBits = 16;

    // A leader recognizes a new epoch by so many terms without an entry. Elections alone rarely do that, and a needless gap is safe.
    private const int Leap = 8;

    private static readonly DateTimeOffset Origin = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The term that begins a new epoch. It is above the given term and index even if the date is wrong.</summary>
    /// <param name="date">The date now; for a restore, that of the backup.</param>
    /// <param name="term">The highest term that has survived.</param>
    /// <param name="last">The last index that has survived.</param>
    public static Term Begin(DateTimeOffset date, Term term, LogIndex last)
    {
        long elapsed = Math.Max(0, (date - Origin).Ticks) / (TimeSpan.TicksPerSecond / TermsPerSecond);
        return new Term(Math.Max(LowestTerm + elapsed, Math.Max(term.Value, last.Value >> IndexBits) + Leap));
    }

    /// <summary>True for a term that only a restore or a forced recovery leads to.</summary>
    /// <param name="term">A term of any stream.</param>
    public static bool IsAfterLeap(Term term) => term.Value >= LowestTerm;

    /// <summary>True for an index that a log reaches only across a gap.</summary>
    /// <param name="index">An index of any stream.</param>
    public static bool IsAfterGap(LogIndex index) => index.Value >= LowestTerm << IndexBits;

    /// <summary>
    /// True if an epoch has begun between two entries. In a stream that has had an epoch, also true if they are 458,752 entries apart.
    /// </summary>
    /// <param name="earlier">The earlier entry.</param>
    /// <param name="later">The later entry.</param>
    public static bool MayBeApart(LogIndex earlier, LogIndex later) => IsAfterGap(later) && later - earlier >= (Leap - 1) << IndexBits;

    /// <summary>The index of the first entry of an epoch that begins with this term.</summary>
    /// <param name="term">A term that <see cref="Begin"/> has returned.</param>
    public static LogIndex IndexOf(Term term) => new(term.Value << IndexBits);

    /// <summary>The index of a term's first entry: after a gap if the term is the first of its epoch in this log.</summary>
    internal static LogIndex FirstIndex(Term term, EntryId last) =>
        IsDue(term, last) ? LogIndex.Max(last.Index.Next, IndexOf(term)) : last.Index.Next;

    /// <summary>The term has leapt, and the log has not followed yet.</summary>
    internal static bool IsDue(Term term, EntryId last) =>
        IsAfterLeap(term) && term.Value < HighestTerm && term.Value - last.Term.Value >= Leap;
}
