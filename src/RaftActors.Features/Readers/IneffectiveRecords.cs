using RaftActors.Features.Tables;

namespace RaftActors.Features.Readers;

/// <summary>The <see cref="IneffectiveEntries"/> of a state on disk, as records of its store. They are all in memory too.</summary>
/// <remarks>
/// Each record holds consecutive ones. Its key is <see cref="RecordKeys.Ineffective"/> and the first index; its value is as in a snapshot,
/// with the first index as the base. <see cref="Summary.Ineffective"/>: the first index from which they are known. Earlier ones are
/// garbage. A store without that record says nothing about the entries that it covers.
/// </remarks>
internal sealed class IneffectiveRecords
{
    private const int PerRecord = 128;
    private const int MinDeletions = 4;

    private readonly IRecordStore _records;
    private readonly IneffectiveEntries _entries;
    private readonly SummaryRecord _summary;
    private readonly List<long> _added = [];

    // The newest record is written again until it is full.
    private readonly List<long> _newest = [];
    private readonly Queue<(long First, long Last)> _full = [];

    private IneffectiveRecords(IRecordStore records, IneffectiveEntries entries) =>
        (_records, _entries, _summary) = (records, entries, new(records, Summary.Ineffective, 1));

    /// <summary>Replaces the entries with the stored ones, and follows their changes.</summary>
    public static IneffectiveRecords Open(IRecordStore records, IneffectiveEntries entries, LogIndex applied)
    {
        IneffectiveRecords stored = new(records, entries);
        long knownAfter = stored._summary[0] == 0 ? applied.Value : stored._summary[0] - 1;
        List<long> all = [];
        foreach ((_, byte[] value) in records.All(RecordKeys.Ineffective))
        {
            stored.CloseNewest();
            records.Read(value, from => IneffectiveEntries.Read(from, stored._newest));
            all.AddRange(stored._newest.Where(index => index > knownAfter));
        }

        entries.Load(knownAfter, all);
        entries.Added = stored._added;
        return stored;
    }

    public void Flush()
    {
        // Within a batch they are found out of order, but all follow those of the earlier batches.
        _added.Sort();
        for (int done = 0; done < _added.Count;)
        {
            if (_newest.Count >= PerRecord)
            {
                CloseNewest();
            }

            int count = Math.Min(PerRecord - _newest.Count, _added.Count - done);
            _newest.AddRange(_added.GetRange(done, count));
            done += count;
            _records.Put(KeyOf(_newest[0]), _newest, static (to, indexes) => IneffectiveEntries.Write(to, indexes[0], [.. indexes]));
        }

        long knownAfter = _entries.KnownAfter.Value;
        for (int left = MinDeletions + (_added.Count / PerRecord); left > 0 && _full.Count > 0 && _full.Peek().Last <= knownAfter; left--)
        {
            _records.Delete(KeyOf(_full.Dequeue().First));
        }

        _added.Clear();
        _summary.Write([knownAfter + 1]);
    }

    private static byte[] KeyOf(long first) => RecordKeys.Of(RecordKeys.Ineffective, first);

    private void CloseNewest()
    {
        if (_newest.Count > 0)
        {
            _full.Enqueue((_newest[0], _newest[^1]));
            _newest.Clear();
        }
    }
}
