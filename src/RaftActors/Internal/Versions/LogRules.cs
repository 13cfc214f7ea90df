using System.Buffers.Binary;
using System.Collections.Immutable;

namespace RaftActors.Internal.Versions;

/// <summary>
/// Replicated facts about how the log is applied. They only grow, so merging the same rules twice is harmless.
/// </summary>
/// <remarks>
/// Little-endian, extend-only: version 4, format 1, number of skipped entries 4, their indexes 8 each; optionally the length of the
/// schema 4, and the schema. A snapshot holds these bytes as a section.
/// In the log they are the data of a no-op that is alone in its batch, after four zero bytes (no stream identity) and 0x56.
/// Releases up to 0.2.0 ignore both.
/// </remarks>
/// <param name="Version">The effective state machine version.</param>
/// <param name="Format">The typed format that every member reads; 0 is that of release 0.2.0.</param>
/// <param name="Skipped">Entries that an operator has skipped.</param>
internal sealed record LogRules(int Version, byte Format, ImmutableArray<LogIndex> Skipped)
{
    public const byte CurrentFormat = 1;

    private const int HeaderSize = 9;

    public static LogRules None { get; } = new(0, 0, []);

    /// <summary>The finalized build's <c>MachineTraits.Schema</c>; empty if none is recorded. A later one replaces an earlier one.</summary>
    public ImmutableArray<byte> Schema { get; init; } = [];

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
        return new LogRules(BinaryPrimitives.ReadInt32LittleEndian(bytes), bytes[4], [.. skipped])
        {
            Schema = length > 0 && length <= rest.Length - sizeof(int) ? [.. rest.Slice(sizeof(int), length)] : [],
        };
    }

    public LogRules Merge(LogRules other) =>
        new(Math.Max(Version, other.Version), Math.Max(Format, other.Format), [.. Skipped.Union(other.Skipped)])
        {
            Schema = other.Schema.IsEmpty ? Schema : other.Schema,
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

        byte[] length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, Schema.Length);
        return Schema.IsEmpty ? bytes : [.. bytes, .. length, .. Schema];
    }
}
