using System.Buffers.Binary;

namespace RaftActors.Features.Answers;

/// <summary>A leader's entry that says how far callers may be answered. It changes no state.</summary>
/// <remarks>
/// The data of a no-op that is alone in its batch, extend-only: four zero bytes (no stream identity), 0x41, the index 8 (little-endian),
/// and 1 if it is binding.
/// </remarks>
/// <param name="Applied">How far the leader had applied. Once this entry is committed, any member may answer up to there.</param>
/// <param name="IsBinding">The leader promises to answer nothing after that index until another such entry is committed.</param>
internal readonly record struct AnswerLimit(LogIndex Applied, bool IsBinding)
{
    private static ReadOnlySpan<byte> Prefix => [0, 0, 0, 0, 0x41];

    /// <summary>Null for every other batch.</summary>
    public static AnswerLimit? Of(EntryBatch batch) =>
        batch.Count == 1 && batch[batch.FirstIndex] is { Kind: EntryKind.NoOp } entry && entry.Data.Span.StartsWith(Prefix)
        && entry.Data.Span[Prefix.Length..] is { Length: > sizeof(long) } fields
            ? new AnswerLimit(new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(fields)), fields[sizeof(long)] == 1)
            : null;

    public ProposedEntry ToEntry()
    {
        byte[] bytes = [.. Prefix, .. new byte[sizeof(long)], IsBinding ? (byte)1 : (byte)0];
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(Prefix.Length), Applied.Value);
        return new ProposedEntry(EntryKind.NoOp, bytes);
    }
}
