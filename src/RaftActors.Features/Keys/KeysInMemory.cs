using Record = RaftActors.Features.Keys.IdempotencyTable.Record;

namespace RaftActors.Features.Keys;

/// <summary>The idempotency keys of a state in memory.</summary>
internal sealed class KeysInMemory : KeyStorage
{
    private readonly Dictionary<string, Record> _byKey = new(StringComparer.Ordinal);

    // Two rings, whose length is a power of two.
    private Record[] _records = [];
    private KeyMark[] _marks = [];

    private int Count => (int)(End - First);

    public override Record? Find(string key) => _byKey.GetValueOrDefault(key);

    public override KeyMark MarkOf(long number) => _marks[number & (_marks.Length - 1)];

    public override void Add(Record record, KeyMark mark)
    {
        _byKey.Add(record.Key, record);
        if (Count == _records.Length)
        {
            (_records, _marks) = (Doubled(_records), Doubled(_marks));
        }

        long slot = End++ & (_records.Length - 1);
        (_records[slot], _marks[slot]) = (record, mark);
    }

    public override void RemoveBefore(long number)
    {
        for (; First < number; First++)
        {
            long slot = First & (_records.Length - 1);
            _byKey.Remove(_records[slot].Key);
            _records[slot] = null!;
        }
    }

    /// <summary>The keys, oldest first. Only references are copied.</summary>
    public Record[] ToArray()
    {
        Record[] copy = new Record[Count];
        CopyRing(_records, copy, 0);
        return copy;
    }

    private T[] Doubled<T>(T[] ring)
    {
        T[] larger = new T[Math.Max(4, 2 * ring.Length)];
        CopyRing(ring, larger, (int)(First & (larger.Length - 1)));
        return larger;
    }

    private void CopyRing<T>(T[] ring, T[] to, int at)
    {
        for (long number = First; number < End;)
        {
            int from = (int)(number & (ring.Length - 1));
            int count = (int)Math.Min(End - number, Math.Min(ring.Length - from, to.Length - at));
            Array.Copy(ring, from, to, at, count);
            (number, at) = (number + count, (at + count) % to.Length);
        }
    }
}
