namespace RaftActors.Journal.Snapshots;

/// <summary>The files of one large folder, by sequence number.</summary>
/// <remarks>
/// A stream saves, loads and deletes the blocks of a snapshot one by one. Listing the folder for each would take time that grows with the
/// square of the snapshot's size. An index serves a number of lookups in proportion to its size, so it is never out of date for long.
/// </remarks>
internal sealed class FolderIndex
{
    /// <summary>A smaller folder is simply listed.</summary>
    public const int MinFiles = 256;

    private readonly Dictionary<long, List<SnapshotEntry>> _entries = [];
    private int _lookupsLeft;

    /// <param name="entries">All files of the folder.</param>
    public FolderIndex(List<SnapshotEntry> entries)
    {
        entries.ForEach(Add);
        _lookupsLeft = entries.Count / 2;
    }

    public void Add(SnapshotEntry entry)
    {
        if (!_entries.TryGetValue(entry.SequenceNr, out List<SnapshotEntry>? same))
        {
            _entries[entry.SequenceNr] = [entry];
        }
        else if (!same.Contains(entry))
        {
            same.Add(entry);
        }
    }

    public void Remove(SnapshotEntry entry) => _entries.GetValueOrDefault(entry.SequenceNr)?.Remove(entry);

    /// <summary>Null if the folder must be listed again.</summary>
    public List<SnapshotEntry>? Find(long sequenceNr) => _lookupsLeft-- > 0 ? [.. _entries.GetValueOrDefault(sequenceNr) ?? []] : null;
}
