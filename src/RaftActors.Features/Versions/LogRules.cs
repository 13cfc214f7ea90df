using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;

namespace RaftActors.Features.Versions;

/// <summary>
/// Replicated facts about how the log is applied. They only grow, so merging the same rules twice is harmless.
/// </summary>
/// <remarks>
/// Little-endian, extend-only: version 4, format 1, number of skipped entries 4, their indexes 8 each; optionally the length of the
/// schema 4, and the schema; after those, optionally the finalization: its number 8, the number of its builds 4, their keys 8 each.
/// After those, only in the log: the length of the failure 4, and its UTF-8.
/// After those, only in the log and from typed format 3 on: the seed 16.
/// A snapshot holds these bytes as a section.
/// In the log they are the data of a no-op that is alone in its batch, after four zero bytes (no stream identity) and 0x56.
/// </remarks>
/// <param name="Version">The effective state machine version.</param>
/// <param name="Format">The typed format that every member reads; 0 in data of release 0.2.0, and for a byte state machine.</param>
/// <param name="Skipped">Entries that are left out.</param>
internal sealed record LogRules(int Version, byte Format, ImmutableArray<LogIndex> Skipped)
{
    /// <summary>The format that a typed state machine's stream rises to.</summary>
    public const byte CurrentFormat = SeededFormat;

    /// <summary>Has stamps, idempotency keys and skips. No command is appended under a lower one.</summary>
    public const byte FirstFormat = 1;

    /// <summary>Adds operators' changes, and ANALYZE in commands, for states on disk.</summary>
    public const byte OperatorFormat = 2;

    /// <summary>
    /// Adds random seeds to entries. Every change since release 0.7.0 in how an entry is applied holds from this format on, so that
    /// earlier entries replay as they did.
    /// </summary>
    public const byte SeededFormat = 3;

    private const int HeaderSize = 9;
    private const int FinalizationSize = 12;
    private const int SeedSize = 16;

    public static LogRules None { get; } = new(0, 0, []);

    /// <summary>The finalized build's schema; empty if none is recorded. A later one replaces an earlier one.</summary>
    public ImmutableArray<byte> Schema { get; init; } = [];

    /// <summary>The latest decision of the cluster that this stream has carried out.</summary>
    public Finalization Finalization { get; init; } = Finalization.None;

    /// <summary>
    /// What the command of the one skipped entry has thrown; null if an operator has decided. Such decisions may be very many, so they are
    /// not merged: the rules in force list the entry only until its decision is applied.
    /// </summary>
    public string? Failure { get; init; }

    /// <summary>
    /// The secret from which the random numbers of the migration follow, if the entry raises the version; 0 for none. It is not merged.
    /// </summary>
    public UInt128 Seed { get; init; }

    public bool IsNone => Version == 0 && Format == 0 && Skipped.IsEmpty && Schema.IsEmpty;

    private static ReadOnlySpan<byte> EntryPrefix => [0, 0, 0, 0, 0x56];

    public static LogRules Skip(LogIndex entry) => new(0, 0, [entry]);

    /// <summary>The rules that a batch adds; null for every other batch.</summary>
    public static LogRules? Of(EntryBatch batch) =>
        batch.Count == 1 && batch[batch.FirstIndex] is { Kind: EntryKind.NoOp } entry && entry.Data.Span.StartsWith(EntryPrefix)
            ? Decode(entry.Data.Span[EntryPrefix.Length..])
            : null;

    /// <summary>Null when the bytes are damaged.</summary>
    public static LogRules? Decode(ReadOnlySpan<byte> bytes)
    {
        int count = bytes.Length < HeaderSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[5..]);
        if (count < 0 || count > (bytes.Length - HeaderSize) / sizeof(long))
        {
            return null;
        }

        LogIndex[] skipped = new LogIndex[count];
        for (int i = 0; i < count; i++)
        {
            skipped[i] = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[(HeaderSize + (i * sizeof(long)))..]));
        }

        ReadOnlySpan<byte> rest = bytes[(HeaderSize + (count * sizeof(long)))..];
        int length = rest.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest);
        LogRules rules = new(BinaryPrimitives.ReadInt32LittleEndian(bytes), bytes[4], [.. skipped]);
        return length < 0 || length > rest.Length - sizeof(int) ? rules : rules with
        {
            Schema = [.. rest.Slice(sizeof(int), length)],
            Finalization = DecodeFinalization(rest[(sizeof(int) + length)..], out rest),
            Failure = count == 1 ? DecodeFailure(rest) : null,
            Seed = rest is [0, 0, 0, 0, .. { Length: >= SeedSize } seed] ? BinaryPrimitives.ReadUInt128LittleEndian(seed) : 0,
        };
    }

    public LogRules Merge(LogRules other) =>
        new(Math.Max(Version, other.Version), Math.Max(Format, other.Format), [.. Skipped.Union(other.Skipped)])
        {
            Schema = other.Schema.IsEmpty ? Schema : other.Schema,
            Finalization = Finalization.Latest(other.Finalization),
        };

    public ProposedEntry ToEntry() => new(EntryKind.NoOp, (byte[])[.. EntryPrefix, .. Encode()]);

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderSize + (Skipped.Length * sizeof(long))];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Version);
        bytes[4] = Format;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(5), Skipped.Length);
        for (int i = 0; i < Skipped.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(HeaderSize + (i * sizeof(long))), Skipped[i].Value);
        }

        byte[] rest = EncodeAfterSchema();
        return Schema.IsEmpty && rest.Length == 0 ? bytes : [.. bytes, .. WithLength(Schema.AsSpan()), .. rest];
    }

    private static byte[] WithLength(ReadOnlySpan<byte> content)
    {
        byte[] bytes = [0, 0, 0, 0, .. content];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, content.Length);
        return bytes;
    }

    private static string? DecodeFailure(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.TryReadInt32LittleEndian(bytes, out int length) && length > 0 && length <= bytes.Length - sizeof(int)
            ? Encoding.UTF8.GetString(bytes.Slice(sizeof(int), length))
            : null;

    private static Finalization DecodeFinalization(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> rest)
    {
        rest = [];
        int count = bytes.Length < FinalizationSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[sizeof(long)..]);
        if (count < 0 || count > (bytes.Length - FinalizationSize) / sizeof(long))
        {
            return Finalization.None;
        }

        long[] builds = new long[count];
        for (int i = 0; i < count; i++)
        {
            builds[i] = BinaryPrimitives.ReadInt64LittleEndian(bytes[(FinalizationSize + (i * sizeof(long)))..]);
        }

        rest = bytes[(FinalizationSize + (count * sizeof(long)))..];
        return new Finalization(BinaryPrimitives.ReadInt64LittleEndian(bytes), [.. builds]);
    }

    private byte[] EncodeAfterSchema()
    {
        if (Failure is not null)
        {
            return [.. EncodeFinalization(), .. WithLength(Encoding.UTF8.GetBytes(Failure))];
        }

        if (Seed != 0)
        {
            byte[] seed = new byte[SeedSize];
            BinaryPrimitives.WriteUInt128LittleEndian(seed, Seed);
            return [.. EncodeFinalization(), .. WithLength([]), .. seed];
        }

        return Finalization.Number == 0 ? [] : EncodeFinalization();
    }

    private byte[] EncodeFinalization()
    {
        byte[] bytes = new byte[FinalizationSize + (Finalization.Builds.Length * sizeof(long))];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Finalization.Number);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(sizeof(long)), Finalization.Builds.Length);
        for (int i = 0; i < Finalization.Builds.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(FinalizationSize + (i * sizeof(long))), Finalization.Builds[i]);
        }

        return bytes;
    }
}
