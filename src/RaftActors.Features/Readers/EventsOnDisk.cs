using RaftActors.Features.Tables;

namespace RaftActors.Features.Readers;

/// <summary>The events of a state on disk, as records of its store.</summary>
/// <remarks>
/// The key is <see cref="RecordKeys.Events"/> and the command's index; the value is its events. <see cref="Summary.Events"/>: the first
/// index from which they are known, or 0 if there has never been one, and their size. Early events have a record of their own, with
/// <see cref="RecordKeys.EarlyEvents"/> and the index.
/// </remarks>
internal sealed class EventsOnDisk(IRecordStore records) : IEventStorage
{
    private readonly SummaryRecord _summary = new(records, Summary.Events, 2);

    // Most stores never have any, and are spared a lookup for each command.
    private bool _hasEarly = records.Scan([RecordKeys.EarlyEvents], [RecordKeys.EarlyEvents + 1], 1).Count > 0;

    public long? KnownAfter => _summary[0] == 0 ? null : _summary[0] - 1;

    public long Bytes => _summary[1];

    public void Add(CommandEvents command)
    {
        records.Put(KeyOf(command.Index), command.Events);
        if (command.Early is { } early)
        {
            records.Put(EarlyKeyOf(command.Index), early);
            _hasEarly = true;
        }
    }

    public IEnumerable<CommandEvents> After(long index) =>
        from record in records.Range(KeyOf(index + 1), [RecordKeys.Events + 1])
        let at = RecordKeys.NumberIn(record.Key, 0)
        select new CommandEvents(at, record.Value, _hasEarly ? records.Get(EarlyKeyOf(at)) : null);

    public void RemoveOldest(List<long> indexes)
    {
        indexes.ForEach(index => records.Delete(KeyOf(index)));
        if (_hasEarly)
        {
            indexes.ForEach(index => records.Delete(EarlyKeyOf(index)));
        }
    }

    public void WriteSummary(long? knownAfter, long bytes) => _summary.Write([(knownAfter + 1) ?? 0, bytes]);

    private static byte[] KeyOf(long index) => RecordKeys.Of(RecordKeys.Events, index);

    private static byte[] EarlyKeyOf(long index) => RecordKeys.Of(RecordKeys.EarlyEvents, index);
}
