namespace RaftActors.Internal.Tables;

/// <summary>
/// The applied commands in this member's log that took no effect: rejected, repeated or skipped ones, and timers that were no longer
/// pending. Only applying them tells, so a snapshot carries them for the part of the log that it covers. Thread-safe.
/// </summary>
/// <remarks>Stored as: the index after which they are known 8, count 4, then each one's distance from the one before as a varint.</remarks>
internal sealed class IneffectiveEntries
{
    private readonly Lock _lock = new();
    private List<long> _indexes = [];
    private long _knownAfter;

    /// <summary>They are complete after this index.</summary>
    public LogIndex KnownAfter => new(Volatile.Read(ref _knownAfter));

    public void Add(LogIndex index)
    {
        lock (_lock)
        {
            if (index.Value > _knownAfter && _indexes.BinarySearch(index.Value) is < 0 and int place)
            {
                _indexes.Insert(~place, index.Value);
            }
        }
    }

    /// <summary>No subscription can start before this index any more.</summary>
    public void ForgetUpTo(LogIndex index)
    {
        lock (_lock)
        {
            _indexes.RemoveRange(0, CountUpTo(index.Value));
            _knownAfter = Math.Max(_knownAfter, index.Value);
        }
    }

    /// <summary>Those in a range, ascending. They are complete if the range starts after <paramref name="knownAfter"/>.</summary>
    public List<long> Within(LogIndex first, LogIndex last, out LogIndex knownAfter)
    {
        lock (_lock)
        {
            knownAfter = new LogIndex(_knownAfter);
            return _indexes[CountUpTo(first.Value - 1)..CountUpTo(last.Value)];
        }
    }

    public void Write(BinaryWriter to)
    {
        lock (_lock)
        {
            to.Write(_knownAfter);
            to.Write(_indexes.Count);
            long previous = _knownAfter;
            foreach (long index in _indexes)
            {
                to.Write7BitEncodedInt64(index - previous);
                previous = index;
            }
        }
    }

    /// <param name="from">Null for a snapshot of an earlier release, which says nothing about the entries that it covers.</param>
    /// <param name="snapshot">The snapshot's index.</param>
    public void Load(BinaryReader? from, LogIndex snapshot)
    {
        long knownAfter = from?.ReadInt64() ?? snapshot.Value;
        List<long> indexes = [];
        for (long left = from?.ReadInt32() ?? 0, index = knownAfter; left > 0; left--)
        {
            indexes.Add(index += from!.Read7BitEncodedInt64());
        }

        lock (_lock)
        {
            (_knownAfter, _indexes) = (knownAfter, indexes);
        }
    }

    private int CountUpTo(long index) => _indexes.BinarySearch(index) is var place && place < 0 ? ~place : place + 1;
}
