using System.Text;

namespace RaftActors.Internal.Tables;

/// <summary>The idempotency keys of a stream with their first replies, oldest first.</summary>
/// <remarks>
/// Stored as: count 4, then for each key: time 8, digest of the command 8, key, reply (<see cref="TableFormat"/>). Only time removes
/// keys. Sizes must not, because a reply may have another size on a member that runs another build. The outlines are stored apart, where
/// release 0.3.0 skips them: count 4 and the distinct outlines, then for each key its outline's number from 1 as a varint, or 0.
/// </remarks>
internal sealed class IdempotencyTable
{
    private const int Overhead = 64;
    private const int MaxSharedOutlines = 1024;

    private readonly Dictionary<string, Record> _byKey = new(StringComparer.Ordinal);
    private readonly Queue<Record> _byAge = new();

    // A stream has few kinds of commands, so its keys share their outlines.
    private readonly HashSet<string> _outlines = new(StringComparer.Ordinal);
    private long _bytes;

    public ulong Digest { get; private set; }

    public bool HasOutlines => _byAge.Any(r => r.Outline is not null);

    public Record? Find(string key) => _byKey.GetValueOrDefault(key);

    /// <summary>The instance of this outline that the keys share.</summary>
    public string Share(ReadOnlySpan<char> outline)
    {
        if (_outlines.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(outline, out string? shared))
        {
            return shared;
        }

        if (_outlines.Count >= MaxSharedOutlines)
        {
            _outlines.Clear();
        }

        _outlines.Add(shared = outline.ToString());
        return shared;
    }

    public void Add(Record record)
    {
        _byKey.Add(record.Key, record);
        _byAge.Enqueue(record);
        _bytes += record.Size;
        Digest += record.Digest;
    }

    public void ExpireUpTo(long time)
    {
        while (_byAge.TryPeek(out Record? oldest) && oldest.Time <= time)
        {
            _byAge.Dequeue();
            _byKey.Remove(oldest.Key);
            _bytes -= oldest.Size;
            Digest -= oldest.Digest;
        }
    }

    /// <summary>The time of the newest key that has to expire before the table is below the limit; null if it is below.</summary>
    public long? BlockedBy(long maxBytes)
    {
        (long bytes, long? time) = (_bytes, null);
        foreach (Record record in _byAge)
        {
            if (bytes < maxBytes)
            {
                break;
            }

            (bytes, time) = (bytes - record.Size, record.Time);
        }

        return time;
    }

    public void Write(BinaryWriter to)
    {
        to.Write(_byAge.Count);
        foreach (Record record in _byAge)
        {
            to.Write(record.Time);
            to.Write(record.Command);
            to.Write(record.Key);
            to.WriteBlock(record.Reply);
        }
    }

    public void WriteOutlines(BinaryWriter to)
    {
        OrderedDictionary<string, int> numbers = new(StringComparer.Ordinal);
        foreach (string outline in _byAge.Select(r => r.Outline).OfType<string>())
        {
            numbers.TryAdd(outline, numbers.Count + 1);
        }

        to.Write(numbers.Count);
        foreach (string outline in numbers.Keys)
        {
            to.Write(outline);
        }

        foreach (Record record in _byAge)
        {
            to.Write7BitEncodedInt(record.Outline is null ? 0 : numbers[record.Outline]);
        }
    }

    /// <param name="from">The keys.</param>
    /// <param name="outlines">Null for a snapshot of release 0.3.0.</param>
    public static IdempotencyTable Read(BinaryReader from, BinaryReader? outlines)
    {
        IdempotencyTable table = new();
        List<string?> numbered = [null];
        for (int left = outlines?.ReadInt32() ?? 0; left > 0; left--)
        {
            numbered.Add(table.Share(outlines!.ReadString()));
        }

        for (int left = from.ReadInt32(); left > 0; left--)
        {
            string? outline = numbered[outlines?.Read7BitEncodedInt() ?? 0];
            table.Add(new Record(from.ReadInt64(), from.ReadUInt64(), from.ReadString(), from.ReadBlock(), outline));
        }

        return table;
    }

    /// <summary>A key. A member that has loaded it from a snapshot of 0.3.0 lacks its outline, so members do not compare that.</summary>
    public sealed record Record(long Time, ulong Command, string Key, byte[] Reply, string? Outline = null)
    {
        public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Reply.Length;

        public ulong Digest => TableFormat.DigestOf(Key, Time, (long)Command);
    }
}
