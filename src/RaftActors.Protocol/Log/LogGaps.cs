namespace RaftActors.Protocol;

/// <summary>
/// The ranges of indexes in a log that have no entries. After a restore or a forced recovery, the log skips ahead so that no index of the
/// lost history is used again (<see cref="Epochs"/>). A gap and the entry that ends it are one batch, which is appended, committed,
/// truncated and compacted as a whole. Nearly every log has none.
/// </summary>
internal sealed class LogGaps
{
    /// <summary>
    /// The ranges of indexes that the log skipped after a restore or a forced recovery, in ascending order. <c>First</c> is the first index
    /// without an entry, and <c>Entry</c> the next index that has one.
    /// </summary>
    private readonly List<(LogIndex First, LogIndex Entry)> _gaps = [];

    /// <summary>Records the gap (skipped indexes without entries) at the start of a batch that was appended, if it has one.</summary>
    public void Add(EntryBatch appended)
    {
        if (appended.HasGap)
        {
            _gaps.Add((appended.FirstIndex, appended.FirstEntryIndex));
        }
    }

    /// <summary>
    /// Forgets the gaps (skipped indexes) whose ending entry is removed when the log is truncated from <paramref name="first"/> on.
    /// </summary>
    public void TruncateFrom(LogIndex first) => _gaps.RemoveAll(gap => gap.Entry >= first);

    /// <summary>Forgets the gaps (skipped indexes) that are dropped when the log is compacted up to <paramref name="last"/>.</summary>
    public void CompactTo(LogIndex last) => _gaps.RemoveAll(gap => gap.Entry <= last);

    /// <summary>Forgets all gaps (skipped indexes), when a snapshot replaces the log.</summary>
    public void Clear() => _gaps.Clear();

    /// <summary>
    /// Returns the nearest index at or before <paramref name="index"/> that is not in a gap (skipped indexes without entries).
    /// </summary>
    public LogIndex EntryUpTo(LogIndex index) => GapContaining(index)?.First.Previous ?? index;

    /// <summary>
    /// Returns the nearest index at or after <paramref name="index"/> that is not in a gap (skipped indexes without entries).
    /// </summary>
    public LogIndex EntryFrom(LogIndex index) => GapContaining(index)?.Entry ?? index;

    /// <summary>
    /// Counts the entries after <paramref name="after"/> up to and including <paramref name="last"/>: the difference of the indexes, less
    /// those that the log has skipped (gaps).
    /// </summary>
    public long Count(LogIndex after, LogIndex last)
    {
        long count = last - after;
        for (int i = _gaps.Count - 1; i >= 0 && _gaps[i].Entry > after; i--)
        {
            long overlap = LogIndex.Min(_gaps[i].Entry.Previous, last) - LogIndex.Max(_gaps[i].First.Previous, after);
            count -= Math.Max(0, overlap);
        }

        return count;
    }

    /// <summary>
    /// Returns the index that lies <paramref name="count"/> entries before <paramref name="last"/>, not counting the indexes that the log
    /// has skipped (gaps); at least zero. Compaction uses it to keep that many entries.
    /// </summary>
    public LogIndex Back(LogIndex last, long count)
    {
        long index = last.Value - Math.Min(count, last.Value);
        for (int i = _gaps.Count - 1; i >= 0 && index < _gaps[i].Entry.Value; i--)
        {
            index -= _gaps[i].Entry <= last ? _gaps[i].Entry - _gaps[i].First : 0;
        }

        return new LogIndex(Math.Max(0, index));
    }

    /// <summary>
    /// Returns the gap (a range of skipped indexes, and the entry after it) that contains <paramref name="index"/>; null if that index is
    /// in none.
    /// </summary>
    private (LogIndex First, LogIndex Entry)? GapContaining(LogIndex index)
    {
        for (int i = _gaps.Count - 1; i >= 0 && _gaps[i].Entry > index; i--)
        {
            if (_gaps[i].First <= index)
            {
                return _gaps[i];
            }
        }

        return null;
    }
}
