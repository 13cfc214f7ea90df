using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using RaftActors.Hashing;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Values;

/// <summary>
/// A 64-bit digest of an encoded value that is the same in every process. It does not depend on the order of members or of hash tables,
/// nor on which of several references to an instance was written first. Members exchange it, so the function must not change.
/// </summary>
internal sealed class ValueDigest(EqualityMode mode, bool hasFullNames = false, IReadOnlySet<string>? without = null)
{
    private readonly Dictionary<int, ulong> _acyclic = [];
    private Dictionary<int, ulong> _cyclic = [];
    private Dictionary<int, ulong> _previousRound = [];
    private List<(int Position, List<ulong> Items)>? _runs;
    private int _nextRun;
    private int? _jsonStart;
    private long _cycleReferences;
    private ulong _references;

    public static ulong Of(ReadOnlySpan<byte> encoded, EqualityMode mode) => new ValueDigest(mode).Compute(encoded);

    /// <summary>Like <see cref="EqualityMode.Content"/>, but own types count with their namespaces, outer types and arguments.</summary>
    /// <param name="encoded">The value.</param>
    /// <param name="without">The names of members that do not count.</param>
    public static ulong WithFullNames(ReadOnlySpan<byte> encoded, IReadOnlySet<string>? without = null) =>
        new ValueDigest(EqualityMode.Content, true, without).Compute(encoded);

    /// <summary>The part of an own type's name that <see cref="EqualityMode.Content"/> counts; empty for any other type.</summary>
    public static ReadOnlySpan<byte> SimpleName(ReadOnlySpan<byte> name)
    {
        bool isArray = name.EndsWith("[]"u8);
        name = name.IndexOfAny("[@"u8) is >= 0 and int end ? name[..end] : name;
        return name.Contains((byte)'/') && !isArray ? name[(name.LastIndexOfAny("./"u8) + 1)..] : [];
    }

    /// <summary>FNV-1a.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong OfBytes(ReadOnlySpan<byte> bytes) => Mix(Fnv.Hash(bytes));

    /// <summary>Counts items that were taken out of the value which <see cref="Compute"/> will get (<see cref="ItemRuns"/>).</summary>
    /// <param name="position">Where they stood in that value.</param>
    /// <param name="array">The items.</param>
    public void AddRun(int position, ReadOnlySpan<byte> array)
    {
        List<ulong> items = new(_runs is [.., var last] ? last.Items.Count + 8 : 0);
        if (without is not null || !PlainDigest.TryAddItems(array, items))
        {
            Utf8JsonReader json = ValueFormat.Open(array);
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            {
                items.Add(OfValue(ref json));
            }
        }

        (_runs ??= []).Add((position, items));
    }

    public ulong Compute(ReadOnlySpan<byte> encoded)
    {
        int end = encoded.IndexOf(ValueFormat.Separator);
        _jsonStart = end + 1;
        Utf8JsonReader json = ValueFormat.Open(encoded[(end + 1)..]);
        ulong digest = OfValue(ref json);
        if (_cyclic.Count > 0)
        {
            // Instances that lead to a cycle are summed separately. In the first round all references to them look alike; the second
            // tells them apart by their digests from the first.
            (_previousRound, _cyclic, _nextRun) = (_cyclic, [], 0);
            json = ValueFormat.Open(encoded[(end + 1)..]);
            digest = OfValue(ref json) + _cyclic.Values.Aggregate(0UL, (sum, one) => sum + Mix(one));
        }

        return digest + OfType(encoded[1..end]) + (mode == EqualityMode.Content ? 0 : _references);
    }

    private ulong OfType(ReadOnlySpan<byte> name)
    {
        if (mode != EqualityMode.Content)
        {
            return OfBytes(name);
        }

        // Where the slash stands depends on the declaration through which the type was reached.
        ReadOnlySpan<byte> simple = SimpleName(name);
        return simple.IsEmpty ? 0 : OfBytes(hasFullNames ? [.. name.ToArray().Where(b => b is not ((byte)'/' or (byte)'.'))] : simple);
    }

    private ulong OfValue(ref Utf8JsonReader json, bool isOrdered = true)
    {
        if (json.TokenType == JsonTokenType.StartObject)
        {
            return OfObject(ref json);
        }

        if (json.TokenType != JsonTokenType.StartArray)
        {
            return OfBytes(json.ValueIsEscaped ? Unescape(ref json) : json.ValueSpan) + (ulong)json.TokenType;
        }

        ulong digest = 1;
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            digest = (isOrdered ? Mix(digest) : digest) + Mix(OfValue(ref json));
            for (; _nextRun < _runs?.Count && _runs[_nextRun].Position == _jsonStart + json.BytesConsumed; _nextRun++)
            {
                foreach (ulong item in _runs[_nextRun].Items)
                {
                    digest = (isOrdered ? Mix(digest) : digest) + Mix(item);
                }
            }
        }

        return digest;
    }

    // Which characters are escaped depends on the runtime's version of Unicode.
    private static ReadOnlySpan<byte> Unescape(scoped ref Utf8JsonReader json)
    {
        byte[] text = new byte[json.ValueSpan.Length];
        return text.AsSpan(0, json.CopyString(text));
    }

    private ulong OfObject(ref Utf8JsonReader json)
    {
        long cycleReferences = _cycleReferences;
        (ulong digest, int id) = (0, 0);
        while (json.Read() && json.TokenType != JsonTokenType.EndObject)
        {
            ReadOnlySpan<byte> name = json.ValueSpan;
            json.Read();
            if (name.SequenceEqual(Tags.Ref))
            {
                _references++;
                digest = OfShared(json.GetInt32());
            }
            else if (name.SequenceEqual(Tags.Id))
            {
                id = json.GetInt32();
            }
            else if (name.SequenceEqual(Tags.Type))
            {
                digest += OfType(json.ValueSpan);
            }
            else if (name.SequenceEqual(Tags.Value) || name.SequenceEqual(Tags.Set))
            {
                digest += OfValue(ref json, isOrdered: name.SequenceEqual(Tags.Value));
            }
            else
            {
                ulong value = OfValue(ref json);
                digest += Counts(name, value) ? Mix(OfBytes(name) + value) : 0;
            }
        }

        if (id == 0)
        {
            return digest;
        }

        (_cycleReferences == cycleReferences ? _acyclic : _cyclic)[id] = digest;
        return OfShared(id);
    }

    private ulong OfShared(int id)
    {
        if (_acyclic.TryGetValue(id, out ulong digest))
        {
            return digest;
        }

        _cycleReferences++;
        return _previousRound.GetValueOrDefault(id);
    }

    private bool Counts(ReadOnlySpan<byte> name, ulong value)
    {
        if (name.SequenceEqual(Tags.Equality) || name.SequenceEqual(Tags.Order))
        {
            bool isOrdinal = value == OfBytes("StringComparer"u8) + OfBytes("Ordinal"u8) + (ulong)JsonTokenType.String;
            return mode != EqualityMode.Content && (!isOrdinal || (mode == EqualityMode.Exact && name.SequenceEqual(Tags.Order)));
        }

        // What the path of an actor resolves to depends on the node, and on whether the actor is still alive.
        return !name.SequenceEqual(Tags.Static) && !name.SequenceEqual(Tags.Actor)
            && without?.Contains(Encoding.UTF8.GetString(name)) != true;
    }
}
