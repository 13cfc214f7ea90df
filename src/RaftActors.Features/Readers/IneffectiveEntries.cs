namespace RaftActors.Features.Readers;

/// <summary>
/// The applied commands in this member's log that took no effect: rejected, repeated or skipped ones, and timers that were no longer
/// pending. Only applying them tells, so a snapshot carries them for the part of the log that it covers.
/// </summary>
/// <remarks>Stored as: the index after which they are known 8, count 4, then each one's distance from the one before as a varint.</remarks>
internal sealed class IneffectiveEntries
{
    // Views share this array, so the part that they cover is never written again.
    private long[] _indexes = [];
    private int _count;
    private int _shared;
    private long _knownAfter;
    private IneffectiveView? _view;

    /// <summary>They are complete after this index.</summary>
    public LogIndex KnownAfter => new(_knownAfter);

    /// <summary>Gets each index that is added, for a state on disk.</summary>
    public List<long>? Added { get; set; }

    /// <summary>The same instance until something changes. Taking it copies nothing.</summary>
    public IneffectiveView View
    {
        get
        {
            _shared = _count;
            return _view ??= new IneffectiveView(_indexes.AsMemory(0, _count), new LogIndex(_knownAfter));
        }
    }

    public bool Contains(LogIndex index) => Array.BinarySearch(_indexes, 0, _count, index.Value) >= 0;

    public void Add(LogIndex index)
    {
        int position = ~Array.BinarySearch(_indexes, 0, _count, index.Value);
        if (index.Value <= _knownAfter || position < 0)
        {
            return;
        }

        if (_count == _indexes.Length || position < _shared)
        {
            Replace(_indexes.AsSpan(0, _count), capacity: Math.Max(4, 2 * _count));
        }

        Array.Copy(_indexes, position, _indexes, position + 1, _count++ - position);
        (_indexes[position], _view) = (index.Value, null);
        Added?.Add(index.Value);
    }

    /// <summary>No subscription can start before this index any more.</summary>
    public void ForgetUpTo(LogIndex index)
    {
        if (index.Value > _knownAfter)
        {
            Replace(_indexes.AsSpan(View.CountUpTo(index).._count));
            _knownAfter = index.Value;
        }
    }

    /// <summary>Writes ascending indexes that follow a base.</summary>
    public static void Write(BinaryWriter to, long after, ReadOnlySpan<long> indexes)
    {
        to.Write(after);
        to.Write(indexes.Length);
        foreach (long index in indexes)
        {
            to.Write7BitEncodedInt64(index - after);
            after = index;
        }
    }

    /// <summary>Adds the indexes to a list, and returns their base.</summary>
    public static long Read(BinaryReader from, List<long> indexes)
    {
        long after = from.ReadInt64();
        for (long left = from.ReadInt32(), index = after; left > 0; left--)
        {
            indexes.Add(index += from.Read7BitEncodedInt64());
        }

        return after;
    }

    /// <param name="from">Null for a snapshot of an earlier release, which says nothing about the entries that it covers.</param>
    /// <param name="snapshot">The snapshot's index.</param>
    public void Load(BinaryReader? from, LogIndex snapshot)
    {
        List<long> indexes = [];
        Load(from is null ? snapshot.Value : Read(from, indexes), indexes);
    }

    public void Load(long knownAfter, List<long> ascending)
    {
        _knownAfter = knownAfter;
        Replace([.. ascending]);
    }

    private void Replace(ReadOnlySpan<long> indexes, int capacity = 0)
    {
        long[] copy = new long[Math.Max(capacity, indexes.Length)];
        indexes.CopyTo(copy);
        (_indexes, _count, _shared, _view) = (copy, indexes.Length, 0, null);
    }
}
