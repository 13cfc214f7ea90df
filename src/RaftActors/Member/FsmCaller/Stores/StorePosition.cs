using System.Buffers.Binary;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>Whose state a store holds, and how far it is applied. It is committed with every batch.</summary>
/// <remarks>
/// The record with the key 0. Little-endian, extend-only: version 1, reserved 3, stream identity 4, incarnation 8, term 8, index 8.
/// The version is 2 while the store <see cref="HasDeferredRecords"/>.
/// </remarks>
/// <param name="Identity">The stream's; none until that is committed.</param>
/// <param name="Incarnation">That of the member's journal. A store is only valid beside the journal that it was written with.</param>
/// <param name="Applied">The last entry whose effects the store holds.</param>
internal readonly record struct StorePosition(StreamIdentity Identity, ulong Incarnation, EntryId Applied)
{
    public const int Size = 32;

    private const byte Version = 1;
    private const byte DeferredVersion = 2;

    /// <inheritdoc cref="Features.Tables.FeatureTable.HasDeferred"/>
    public bool HasDeferredRecords { get; init; }

    /// <exception cref="InvalidDataException">The record is damaged.</exception>
    /// <exception cref="NotSupportedException">A later release has written it.</exception>
    public static StorePosition Decode(ReadOnlySpan<byte> bytes) =>
        bytes is [> DeferredVersion, ..] ? throw new NotSupportedException($"it has format {bytes[0]}, of a later release of RaftActors")
        : bytes.Length < Size || bytes[0] < Version ? throw new InvalidDataException("its applied index is damaged")
        : new(
            new StreamIdentity(BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..])),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            new EntryId(
                new Term(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..])),
                new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]))));

    /// <summary>The same store at another entry. It keeps the first identity that it is given.</summary>
    public StorePosition At(EntryId applied, StreamIdentity identity) => new(Identity.IsGiven ? Identity : identity, Incarnation, applied);

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, HasDeferredRecords ? DeferredVersion : Version);
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], Identity.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], Incarnation);
        BinaryPrimitives.WriteInt64LittleEndian(to[16..], Applied.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(to[24..], Applied.Index.Value);
    }

    /// <summary>Why this is not a state of the history in that journal; null if it is.</summary>
    public string? WhyForeign(RaftCore journal) =>
        Identity.IsAnotherThan(journal.Identity) ? $"it is of another stream (identity {Identity}; the journal has {journal.Identity})"
        : Incarnation != journal.Incarnation ? "it was written beside another journal"
        : Applied.Index > journal.LastEntry.Index ? $"it has applied entry {Applied.Index}, and the log ends at {journal.LastEntry.Index}"
        : journal.TermAt(Applied.Index) is { } term && term != Applied.Term
            ? $"its entry {Applied.Index} is of term {Applied.Term}, and that of the log of term {term}"
        : null;
}
