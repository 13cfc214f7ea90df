namespace RaftActors.Protocol;

/// <summary>
/// The ranges of indexes in a log that have no entries (<see cref="Epochs"/>). A gap and the entry that ends it are one batch, which is
/// appended, committed, truncated and compacted as a whole. Nearly every log has none.
/// </summary>
internal sealed class LogGaps
{
    // Ascending. First is the first index without an entry, Entry the next one that has one.
    private readonly List<(LogIndex First, LogIndex Entry)> _gaps = [];

    public void Add(EntryBatch appended)
    {
        if (appended.HasGap)
        {
            _gaps.Add((appended.FirstIndex, appended.FirstEntryIndex));
        }
    }

    public void TruncateFrom(LogIndex first) => _gaps.RemoveAll(gap => gap.Entry >= first);

    public void CompactTo(LogIndex last) => _gaps.RemoveAll(gap => gap.Entry <= last);

    public void Clear() => _gaps.Clear();

    /// <summary>The index itself if it has an entry; otherwise that of the entry before its gap.</summary>
    public LogIndex EntryUpTo(LogIndex index) => Around(index)?.First.Previous ?? index;

    /// <summary>The index itself if it has an entry; otherwise that of the entry after its gap.</summary>
    public LogIndex EntryFrom(LogIndex index) => Around(index)?.Entry ?? index;

    /// <summary>The number of entries after one index, up to another.</summary>
    public long Count(LogIndex after, LogIndex last)
    {
        long count = last - after;
        for (int i = _gaps.Count - 1; i >= 0 && _gaps[i].Entry > after; i--)
        {
            count -= Math.Max(0, LogIndex.Min(_gaps[i].Entry.Previous, last) - LogIndex.Max(_gaps[i].First.Previous, after));
        }

        return count;
    }

    /// <summary>The index that has <paramref name="count"/> entries after it, up to <paramref name="last"/>; at least zero.</summary>
    public LogIndex Back(LogIndex last, long count)
    {
        long index = last.Value - Math.Min(count, last.Value);
        for (int i = _gaps.Count - 1; i >= 0 && index < _gaps[i].Entry.Value; i--)
        {
            index -= _gaps[i].Entry <= last ? _gaps[i].Entry - _gaps[i].First : 0;
        }

        return new LogIndex(Math.Max(0, index));
    }

    private (LogIndex First, LogIndex Entry)? Around(LogIndex index)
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
