using System.Buffers.Binary;
using System.Security.Cryptography;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Migration;

/// <summary>
/// Compares two sets in constant memory, although each side lists them in its own order. Keys are spread over buckets. The hashes of one
/// side's items are added to their buckets, and those of the other's subtracted, so that equal buckets end at zero.
/// </summary>
internal sealed class SetDifference
{
    private readonly UInt128[] _buckets = new UInt128[1 << 19];

    private SetDifference()
    {
    }

    public long SourceCount { get; private set; }

    /// <summary>The first bucket that differs; -1 if the sets are equal.</summary>
    public int FirstBucket => Array.FindIndex(_buckets, static sum => sum != 0);

    public static Entry EntryOf(StoredId id) =>
        new(id.Id, 0, HashOf(Binary.Encode(to => StoredId.Write(id with { DeletedTo = 0 }, to)), []));

    public static Entry EntryOf(SnapshotRecord snapshot)
    {
        SnapshotRecord header = snapshot with { Payload = snapshot.Payload with { Content = Content.Of([]) } };
        byte[] content = snapshot.Payload.Content.Inline.ToArray();
        return new(snapshot.Id, snapshot.SequenceNr, HashOf(Binary.Encode(to => SnapshotRecord.Write(header, to)), content));
    }

    public static async Task<SetDifference> OfAsync(
        IAsyncEnumerable<Entry> source, IAsyncEnumerable<Entry> destination, MigrationProgress progress)
    {
        SetDifference difference = new();
        await foreach (Entry entry in source.ConfigureAwait(false))
        {
            difference._buckets[difference.BucketOf(entry.Id, entry.Number)] += entry.Hash;
            difference.SourceCount++;
            progress.Advance(1);
        }

        await foreach (Entry entry in destination.ConfigureAwait(false))
        {
            difference._buckets[difference.BucketOf(entry.Id, entry.Number)] -= entry.Hash;
        }

        return difference;
    }

    public int BucketOf(string id, long number) => HashCode.Combine(id, number) & (_buckets.Length - 1);

    /// <summary>True for every key that differs, and for the few that share its bucket.</summary>
    public bool MayDiffer(string id, long number) => _buckets[BucketOf(id, number)] != 0;

    private static UInt128 HashOf(byte[] header, byte[] content) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData([.. header, .. SHA256.HashData(content)]));

    /// <summary>The key of an item, and the hash of its key and contents.</summary>
    internal readonly record struct Entry(string Id, long Number, UInt128 Hash);
}
