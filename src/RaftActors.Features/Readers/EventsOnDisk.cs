using RaftActors.Features.Tables;

namespace RaftActors.Features.Readers;

/// <summary>The events of a state on disk, as records of its store.</summary>
/// <remarks>
/// The key is <see cref="RecordKeys.Events"/> and the command's index; the value is its events. <see cref="Summary.Events"/>: the first
/// index from which they are known, or 0 if there has never been one, and their size.
/// </remarks>
internal sealed class EventsOnDisk(IRecordStore records) : IEventStorage
{
    private readonly SummaryRecord _summary = new(records, Summary.Events, 2);

    public long? KnownAfter => _summary[0] == 0 ? null : _summary[0] - 1;

    public long Bytes => _summary[1];

    public void Add(long index, byte[] events) => records.Put(KeyOf(index), events);

    public IEnumerable<(long Index, byte[] Events)> After(long index) =>
        records.Range(KeyOf(index + 1), [RecordKeys.Events + 1]).Select(record => (RecordKeys.NumberIn(record.Key, 0), record.Value));

    public void RemoveOldest(List<long> indexes) => indexes.ForEach(index => records.Delete(KeyOf(index)));

    public void WriteSummary(long? knownAfter, long bytes) => _summary.Write([(knownAfter + 1) ?? 0, bytes]);

    private static byte[] KeyOf(long index) => RecordKeys.Of(RecordKeys.Events, index);
}
