using RaftActors.Features.Commands;
using RaftActors.Features.Tables;

namespace RaftActors.Features.Timers;

/// <summary>The timers of a state on disk. None is held in memory.</summary>
/// <remarks>
/// <see cref="RecordKeys.TimersByDue"/>, due, id: key, command, 1 if a fallback follows or else 0, fallback.
/// <see cref="RecordKeys.TimersByKey"/>, key in UTF-8: due 8, id 8, size 8. <see cref="Summary.Timers"/>: last id, bytes, digest,
/// and the number of failed timers unless it is 0.
/// </remarks>
internal sealed class TimersOnDisk : TimerStorage
{
    private readonly IRecordStore _records;
    private readonly SummaryRecord _summary;
    private TimerOrder? _earliest;
    private bool _isEarliestKnown;

    public TimersOnDisk(IRecordStore records)
    {
        (_records, _summary) = (records, new(records, Summary.Timers, 3, added: 1));
        (LastId, Bytes, Digest) = (_summary[0], _summary[1], (ulong)_summary[2]);
        FailedCount = _summary[3];
    }

    /// <summary>Looked up only after the earliest timer was removed.</summary>
    public override TimerOrder? Earliest
    {
        get
        {
            if (!_isEarliestKnown)
            {
                _earliest = _records.Scan([RecordKeys.TimersByDue], [RecordKeys.TimersByDue + 1], 1) is [var first]
                    ? OrderIn(first.Key)
                    : null;
                _isEarliestKnown = true;
            }

            return _earliest;
        }
    }

    // A key that cannot be stored exactly has no timer, but its UTF-8 may be that of another key.
    public override (TimerOrder Order, int Size)? Find(string key) =>
        CommandEnvelope.WhyInvalid(key) is null && _records.Get(RecordKeys.Of(RecordKeys.TimersByKey, key)) is { } value
            ? (new TimerOrder(_records.NumberIn(value, 0), _records.NumberIn(value, 1)), (int)_records.NumberIn(value, 2))
            : null;

    public override void Add(PendingTimer timer)
    {
        _records.PutNumbers(RecordKeys.Of(RecordKeys.TimersByKey, timer.Key), [timer.Due, timer.Id, timer.Size]);
        _records.Put(KeyOf(timer.Order), timer, Write);
        _earliest = _earliest?.IsBefore(timer.Order) == true ? _earliest : timer.Order;
    }

    public override void Remove(string key, TimerOrder order)
    {
        _records.Delete(RecordKeys.Of(RecordKeys.TimersByKey, key));
        _records.Delete(KeyOf(order));
        _isEarliestKnown &= order != _earliest;
    }

    public override IEnumerable<PendingTimer> Due(long now, TimerOrder from) =>
        _records.Range(KeyOf(from), KeyOf(new(now, long.MaxValue))).Select(record => Read(OrderIn(record.Key), record.Value));

    public void Flush() => _summary.Write([LastId, Bytes, (long)Digest, FailedCount]);

    private static byte[] KeyOf(TimerOrder order) => RecordKeys.Of(RecordKeys.TimersByDue, order.Due, order.Id);

    private static void Write(BinaryWriter to, PendingTimer timer)
    {
        to.Write(timer.Key);
        to.WriteBlock(timer.Command);
        to.Write(timer.Fallback is not null);
        if (timer.Fallback is not null)
        {
            to.WriteBlock(timer.Fallback);
        }
    }

    private PendingTimer Read(TimerOrder order, byte[] value) => _records.Read(value, from =>
        new PendingTimer(order.Id, order.Due, from.ReadString(), from.ReadBlock(), from.ReadBoolean() ? from.ReadBlock() : null));

    private TimerOrder OrderIn(byte[] key) => key.Length == 1 + (2 * sizeof(long))
        ? new(RecordKeys.NumberIn(key, 0), RecordKeys.NumberIn(key, 1))
        : throw _records.Damage("has a bad key");
}
