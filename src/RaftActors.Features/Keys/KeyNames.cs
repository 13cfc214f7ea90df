using System.Text;
using RaftActors.Features.Tables;
using RaftActors.Hashing;

namespace RaftActors.Features.Keys;

/// <summary>The index of <see cref="KeysOnDisk"/>: finds the number of a key.</summary>
/// <remarks>
/// <para>
/// In one B-tree of millions of random keys, each new key would read and rewrite a page that no cache holds. So the index is divided into
/// generations of consecutive numbers, and only the newest is written. Each one gets a Bloom filter, which is kept in memory, and
/// stored when its generation is complete. Filters only save reads, so members may differ in which they have.
/// </para>
/// <para>
/// All records start with <see cref="RecordKeys.KeysByName"/>. Then, except in generation 0, 0xFE and the generation; then the key in
/// UTF-8: its number 8. Or 0xFF and the generation: its filter, in blocks of eight words of 64 bits. A key's hash is SplitMix64 of its
/// FNV-1a. The highest 16 bits, modulo the number of blocks, choose a block, and each 6 from the lowest on choose a bit of one word.
/// </para>
/// </remarks>
internal sealed class KeyNames
{
    /// <summary>About 30 MB of GUIDs. Stored names depend on it, so it never changes.</summary>
    public const int KeysPerGeneration = 1 << 19;

    // Neither occurs in UTF-8.
    private const byte LaterNames = 0xFE;
    private const byte Filters = 0xFF;

    // With 16 bits for each key, a filter lets one in a thousand other keys pass.
    private const int KeysPerBlock = 32;
    private const int BlockBytes = 64;
    private const int MaxScanned = 1024;

    private readonly IRecordStore _records;
    private readonly int _size;
    private readonly Dictionary<long, byte[]> _filters = [];
    private readonly Queue<long> _filtered = new();
    private long _nextFiltered;

    // The filter of that generation, and the name from which the stored ones have yet to be read into it.
    private (byte[] Filter, byte[]? At)? _building;

    /// <param name="records">The store.</param>
    /// <param name="end">The number of the next key.</param>
    /// <param name="size">The keys in a generation.</param>
    public KeyNames(IRecordStore records, long end, int size)
    {
        (_records, _size) = (records, size);
        foreach ((byte[] key, byte[] filter) in end < size ? [] : records.Range(KeyOf(Filters, 0), KeyOf(Filters, long.MaxValue)))
        {
            bool isWhole = key.Length == 2 + sizeof(long) && filter.Length > 0 && filter.Length % BlockBytes == 0;
            Keep(isWhole ? RecordKeys.NumberIn(key[1..], 0) : throw records.Damage("cannot be read"), filter);
        }
    }

    /// <summary>The number of a key, if that is from <paramref name="first"/> to before <paramref name="end"/>.</summary>
    public long? Find(string key, long first, long end)
    {
        byte[] name = Encoding.UTF8.GetBytes(key);
        ulong hash = HashOf(name);
        for (long generation = (end - 1) / _size; generation >= first / _size; generation--)
        {
            if ((FilterOf(generation) is not { } filter || MayHold(filter, hash))
                && _records.Get([.. StartOf(generation), .. name]) is { } value)
            {
                // This is the key's latest use.
                return _records.NumberIn(value, 0) is var number && number >= first ? number : null;
            }
        }

        return null;
    }

    public void Add(string key, long number)
    {
        byte[] name = Encoding.UTF8.GetBytes(key);
        _records.PutNumbers([.. StartOf(number / _size), .. name], [number]);
        if (_building is { Filter: var filter } && number / _size == _nextFiltered)
        {
            Include(filter, HashOf(name));
        }
    }

    /// <summary>A record key after the names of all numbers up to this one.</summary>
    public byte[] After(long number) => StartOf((number / _size) + 1);

    /// <summary>Deletes a filter that has expired, and reads up to <paramref name="limit"/> names for missing ones.</summary>
    /// <param name="first">The number of the oldest key.</param>
    /// <param name="end">All names before this number have been added.</param>
    /// <param name="limit">The most names to read.</param>
    public void Filter(long first, long end, long limit)
    {
        if (_filtered.TryPeek(out long oldest) && oldest < first / _size)
        {
            _filters.Remove(_filtered.Dequeue());
            _records.Delete(KeyOf(Filters, oldest));
        }

        if (_nextFiltered < first / _size)
        {
            (_nextFiltered, _building) = (first / _size, null);
        }

        // The names of fewer keys fit into the page cache, and a node may have hundreds of such streams.
        if (end - first <= _size / 16)
        {
            _building = null;
            return;
        }

        while (limit > 0)
        {
            if (_building is not (var filter, null))
            {
                Build((int)Math.Min(limit, MaxScanned));
                limit -= MaxScanned;
            }
            else if (_nextFiltered < end / _size)
            {
                _building = null;
                _records.Put(KeyOf(Filters, _nextFiltered), filter);
                Keep(_nextFiltered, filter);
            }
            else
            {
                break;
            }
        }
    }

    private static byte[] KeyOf(byte part, long generation) => [RecordKeys.KeysByName, .. RecordKeys.Of(part, generation)];

    private static byte[] StartOf(long generation) => generation == 0 ? [RecordKeys.KeysByName] : KeyOf(LaterNames, generation);

    private static ulong HashOf(ReadOnlySpan<byte> name) => SplitMix64.Mix(Fnv.Hash(name));

    private static (int At, byte Bit) PlaceOf(byte[] filter, ulong hash, int word)
    {
        (int block, int bit) = ((int)(hash >> 48) % (filter.Length / BlockBytes), (int)(hash >> (6 * word)) & 63);
        return ((block * BlockBytes) + (word * sizeof(ulong)) + (bit / 8), (byte)(1 << (bit % 8)));
    }

    private static bool MayHold(byte[] filter, ulong hash)
    {
        for (int word = 0; word < BlockBytes / sizeof(ulong); word++)
        {
            (int at, byte bit) = PlaceOf(filter, hash, word);
            if ((filter[at] & bit) == 0)
            {
                return false;
            }
        }

        return true;
    }

    private static void Include(byte[] filter, ulong hash)
    {
        for (int word = 0; word < BlockBytes / sizeof(ulong); word++)
        {
            (int at, byte bit) = PlaceOf(filter, hash, word);
            filter[at] |= bit;
        }
    }

    private byte[]? FilterOf(long generation) =>
        generation == _nextFiltered && _building is (var filter, null) ? filter : _filters.GetValueOrDefault(generation);

    private void Build(int limit)
    {
        byte[] start = StartOf(_nextFiltered);
        (byte[] filter, byte[]? at) = _building ?? (new byte[Math.Max(1, _size / KeysPerBlock) * BlockBytes], start);
        IReadOnlyList<KeyValuePair<byte[], byte[]>> names = _records.Scan(at, StartOf(_nextFiltered + 1), limit);
        foreach ((byte[] name, _) in names)
        {
            Include(filter, HashOf(name.AsSpan(start.Length)));
        }

        _building = (filter, names.Count == limit ? RecordKeys.After(names[^1].Key) : null);
    }

    private void Keep(long generation, byte[] filter)
    {
        _filters.Add(generation, filter);
        _filtered.Enqueue(generation);
        _nextFiltered = generation + 1;
    }
}
