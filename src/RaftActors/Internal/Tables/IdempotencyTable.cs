using System.Text;

namespace RaftActors.Internal.Tables;

/// <summary>The idempotency keys of a stream with their first replies, oldest first.</summary>
/// <remarks>
/// Stored as: count 4, then for each key: time 8, digest of the command 8, key, reply (<see cref="TableFormat"/>). Only time removes
/// keys. Sizes must not, because a reply may have another size on a member that runs another build.
/// </remarks>
internal sealed class IdempotencyTable
{
    private const int Overhead = 64;

    private readonly Dictionary<string, Record> _byKey = new(StringComparer.Ordinal);
    private readonly Queue<Record> _byAge = new();
    private long _bytes;

    public ulong Digest { get; private set; }

    public Record? Find(string key) => _byKey.GetValueOrDefault(key);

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

    public static IdempotencyTable Read(BinaryReader from)
    {
        IdempotencyTable table = new();
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            table.Add(new Record(from.ReadInt64(), from.ReadUInt64(), from.ReadString(), from.ReadBlock()));
        }

        return table;
    }

    public sealed record Record(long Time, ulong Command, string Key, byte[] Reply)
    {
        public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Reply.Length;

        public ulong Digest => TableFormat.DigestOf(Key, Time, (long)Command);
    }
}
