using System.Security.Cryptography;

namespace RaftActors.Persistence.Format;

/// <summary>
/// A change that only an operator may make, so it is no <see cref="Operation"/>. Each starts with its kind, a byte. Logs keep them, so the
/// kinds and their fields never change.
/// </summary>
internal abstract record Repair
{
    private enum Kind : byte
    {
        Upload = 1,
        Event = 2,
        Snapshot = 3,
        RaiseHighest = 4,
    }

    public static Repair Decode(byte[] bytes) => Binary.Decode<Repair>(bytes, static from => (Kind)from.ReadByte() switch
    {
        Kind.Upload => new Upload(from.ReadNumber(), from.ReadNumber(), from.ReadBytes()),
        Kind.Event => new OfEvent(from.ReadString(), from.ReadNumber(), from.ReadBytes(), ReadPayload(from), from.ReadString()),
        Kind.Snapshot => new OfSnapshot(from.ReadString(), from.ReadNumber(), from.ReadBytes(), ReadPayload(from)),
        Kind.RaiseHighest => new RaiseHighest(from.ReadList(StoredId.Read)),
        var kind => throw new MalformedException($"Repair {kind} is unknown to the voters. Upgrade them before the tool."),
    });

    /// <summary>A blob never changes, so its ID in the record stands for its bytes.</summary>
    public static byte[] HashOf(StoredEvent stored) => SHA256.HashData(stored.Record);

    /// <inheritdoc cref="HashOf(StoredEvent)"/>
    public static byte[] HashOf(SnapshotRecord snapshot) => SHA256.HashData(Binary.Encode(to => SnapshotRecord.Write(snapshot, to)));

    public byte[] Encode() => Binary.Encode(WriteTo);

    private static Payload? ReadPayload(BinaryReader from) => from.ReadBoolean() ? Payload.Read(from) : null;

    private void WriteTo(BinaryWriter to)
    {
        switch (this)
        {
            case Upload upload:
                to.Write((byte)Kind.Upload);
                to.WriteNumbers(upload.Blob, upload.FirstPart);
                to.WriteBytes(upload.Bytes.Span);
                break;
            case OfEvent repair:
                Write(Kind.Event, repair.Id, repair.SequenceNr, repair.Seen, repair.Replacement);
                to.Write(repair.AdapterManifest);
                break;
            case OfSnapshot repair:
                Write(Kind.Snapshot, repair.Id, repair.SequenceNr, repair.Seen, repair.Replacement);
                break;
            case RaiseHighest raise:
                to.Write((byte)Kind.RaiseHighest);
                to.WriteList(raise.Ids, StoredId.Write);
                break;
        }

        void Write(Kind kind, string id, long number, byte[] seen, Payload? replacement)
        {
            to.Write((byte)kind);
            to.Write(id);
            to.WriteNumbers(number);
            to.WriteBytes(seen);
            to.Write(replacement.HasValue);
            replacement?.Write(to);
        }
    }

    /// <summary>Consecutive parts of a blob, which expires unless a later repair refers to it.</summary>
    internal sealed record Upload(long Blob, long FirstPart, ReadOnlyMemory<byte> Bytes) : Repair;

    /// <summary>Replaces or removes an event. A replaced one keeps its offset, time, tags and writer.</summary>
    /// <param name="Id">The persistence ID.</param>
    /// <param name="SequenceNr">The event's number.</param>
    /// <param name="Seen">The hash of the event that the operator has seen. Any other is left alone.</param>
    /// <param name="Replacement">Null to remove it. It may refer to the event's present blob.</param>
    /// <param name="AdapterManifest">That of the replacement.</param>
    internal sealed record OfEvent(string Id, long SequenceNr, byte[] Seen, Payload? Replacement, string AdapterManifest) : Repair;

    /// <summary>The same for a snapshot, which keeps its time.</summary>
    internal sealed record OfSnapshot(string Id, long SequenceNr, byte[] Seen, Payload? Replacement) : Repair;

    /// <summary>In an import, keeps the highest numbers of IDs whose last events the source has removed.</summary>
    internal sealed record RaiseHighest(IReadOnlyCollection<StoredId> Ids) : Repair;
}
