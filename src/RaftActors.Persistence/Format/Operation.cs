namespace RaftActors.Persistence.Format;

/// <summary>
/// One change of the journal. A command of the stream is a list of them, from any number of actors, and its result is the list of their
/// <see cref="Outcome"/>s. Each starts with its kind, a byte. Logs keep them, so the kinds and their fields never change.
/// </summary>
internal abstract record Operation
{
    private enum Kind : byte
    {
        Write = 1,
        DeleteEvents = 2,
        SaveSnapshot = 3,
        DeleteSnapshots = 4,
        PutPart = 5,
        Sweep = 6,
        ImportEvent = 7,
        ImportDeletion = 8,
        MarkImport = 9,
        BeginImport = 10,
    }

    /// <summary>Joins encoded operations.</summary>
    public static byte[] Command(params IReadOnlyCollection<byte[]> operations) =>
        Binary.Encode(to => to.WriteList(operations, static (operation, to) => to.Write(operation)));

    public static Operation[] Decode(byte[] command) => Binary.Decode(command, static from => from.ReadList(Read));

    public byte[] Encode() => Binary.Encode(this, static (operation, to) => operation.WriteTo(to));

    private static Operation Read(BinaryReader from) => (Kind)from.ReadByte() switch
    {
        Kind.Write => new Write(from.ReadString(), from.ReadInt64(), from.ReadNumber(), from.ReadNumber(), Content.Read(from)),
        Kind.DeleteEvents => new DeleteEvents(from.ReadString(), from.ReadNumber()),
        Kind.SaveSnapshot => new SaveSnapshot(SnapshotRecord.Read(from)),
        Kind.DeleteSnapshots => new DeleteSnapshots(SnapshotRange.Read(from)),
        Kind.PutPart => new PutPart(from.ReadNumber(), from.ReadNumber(), from.ReadBytes()),
        Kind.Sweep => new Sweep(),
        Kind.ImportEvent => new ImportEvent(StoredEvent.Read(from)),
        Kind.ImportDeletion => new ImportDeletion(from.ReadString(), from.ReadNumber()),
        Kind.MarkImport => new MarkImport(from.ReadString(), from.ReadNumber()),
        Kind.BeginImport => new BeginImport(from.ReadString()),
        var kind => throw new MalformedException($"Operation {kind} is unknown to the voters. Upgrade them before their clients."),
    };

    private void WriteTo(BinaryWriter to)
    {
        switch (this)
        {
            case Write write:
                Begin(Kind.Write).Write(write.Id);
                to.Write(write.Writer);
                to.WriteNumbers(write.First, write.Last);
                write.Events.Write(to);
                break;
            case DeleteEvents delete:
                Begin(Kind.DeleteEvents).Write(delete.Id);
                to.WriteNumbers(delete.To);
                break;
            case SaveSnapshot save:
                SnapshotRecord.Write(save.Snapshot, Begin(Kind.SaveSnapshot));
                break;
            case DeleteSnapshots delete:
                delete.Range.Write(Begin(Kind.DeleteSnapshots));
                break;
            case PutPart part:
                Begin(Kind.PutPart).WriteNumbers(part.Blob, part.Number);
                to.WriteBytes(part.Bytes.Span);
                break;
            case Sweep:
                Begin(Kind.Sweep);
                break;
            case ImportEvent import:
                StoredEvent.Write(import.Event, Begin(Kind.ImportEvent));
                break;
            case ImportDeletion import:
                Begin(Kind.ImportDeletion).Write(import.Id);
                to.WriteNumbers(import.To);
                break;
            case MarkImport mark:
                Begin(Kind.MarkImport).Write(mark.Source);
                to.WriteNumbers(mark.Head);
                break;
            case BeginImport begin:
                Begin(Kind.BeginImport).Write(begin.Source);
                break;
        }

        BinaryWriter Begin(Kind kind)
        {
            to.Write((byte)kind);
            return to;
        }
    }

    /// <summary>Appends events, all or none.</summary>
    /// <param name="Id">The persistence ID.</param>
    /// <param name="Writer">A hash of the writer's GUID; 0 if it has none.</param>
    /// <param name="First">The first number that the writer has used, also if that event was rejected.</param>
    /// <param name="Last">The last such number.</param>
    /// <param name="Events">A list of <see cref="NumberedEvent"/>s.</param>
    internal sealed record Write(string Id, long Writer, long First, long Last, Content Events) : Operation;

    internal sealed record DeleteEvents(string Id, long To) : Operation;

    internal sealed record SaveSnapshot(SnapshotRecord Snapshot) : Operation;

    internal sealed record DeleteSnapshots(SnapshotRange Range) : Operation;

    /// <summary>Uploads a part of a blob, counted from 0. The blob expires unless a later operation refers to it.</summary>
    internal sealed record PutPart(long Blob, long Number, ReadOnlyMemory<byte> Bytes) : Operation;

    /// <summary>The next step of freeing space, which the stream schedules for itself.</summary>
    internal sealed record Sweep : Operation;

    /// <summary>Appends an event of another journal under the offset that it had there.</summary>
    internal sealed record ImportEvent(StoredEvent Event) : Operation;

    /// <summary>Like <see cref="DeleteEvents"/>, but it also raises the highest number.</summary>
    internal sealed record ImportDeletion(string Id, long To) : Operation;

    /// <summary>Begins an import, during which actors can neither recover nor write, or ends it.</summary>
    /// <param name="Source">Describes where it comes from; empty to end it.</param>
    /// <param name="Head">Later events get offsets above this one.</param>
    internal sealed record MarkImport(string Source, long Head) : Operation;

    /// <summary>A <see cref="MarkImport"/> that is refused unless the journal is empty and has no running import.</summary>
    internal sealed record BeginImport(string Source) : Operation;
}
