namespace RaftActors.Persistence.Format;

/// <summary>A query of the stream. Each starts with its kind, a byte.</summary>
internal abstract record Request
{
    private enum Kind : byte
    {
        Status = 1,
        Highest = 2,
        EventsOfId = 3,
        EventsInOrder = 4,
        Ids = 5,
        CountBack = 6,
        Snapshot = 7,
        NextSnapshots = 8,
        Parts = 9,
        Usage = 10,
    }

    public static Request Decode(byte[] bytes) => Binary.Decode<Request>(bytes, static from => (Kind)from.ReadByte() switch
    {
        Kind.Status => new Status(),
        Kind.Highest => new Highest(from.ReadString()),
        Kind.EventsOfId => new EventsOfId(from.ReadString(), PageBounds.Read(from)),
        Kind.EventsInOrder => new EventsInOrder(ReadTag(from), PageBounds.Read(from)),
        Kind.Ids => new Ids(PageBounds.Read(from)),
        Kind.CountBack => new CountBack(ReadTag(from), from.ReadNumber(), from.ReadNumber()),
        Kind.Snapshot => new Snapshot(SnapshotRange.Read(from)),
        Kind.NextSnapshots => new NextSnapshots(from.ReadString(), from.ReadNumber(), from.ReadNumber()),
        Kind.Parts => new Parts(from.ReadNumber(), from.ReadNumber(), from.ReadNumber()),
        Kind.Usage => new Usage(from.ReadString(), from.ReadBoolean(), from.ReadString(), from.ReadNumber(), from.ReadNumber()),
        var kind => throw new MalformedException($"Request {kind} is unknown to the voters. Upgrade them before their clients."),
    });

    public byte[] Encode() => Binary.Encode(WriteTo);

    private static string? ReadTag(BinaryReader from) => from.ReadTexts().FirstOrDefault();

    private void WriteTo(BinaryWriter to)
    {
        switch (this)
        {
            case Status:
                Begin(Kind.Status);
                break;
            case Highest highest:
                Begin(Kind.Highest).Write(highest.Id);
                break;
            case EventsOfId events:
                Begin(Kind.EventsOfId).Write(events.Id);
                events.Bounds.Write(to);
                break;
            case EventsInOrder events:
                Begin(Kind.EventsInOrder).WriteTexts(events.Tag is null ? [] : [events.Tag]);
                events.Bounds.Write(to);
                break;
            case Ids ids:
                ids.Bounds.Write(Begin(Kind.Ids));
                break;
            case CountBack back:
                Begin(Kind.CountBack).WriteTexts(back.Tag is null ? [] : [back.Tag]);
                to.WriteNumbers(back.From, back.Count);
                break;
            case Snapshot snapshot:
                snapshot.Range.Write(Begin(Kind.Snapshot));
                break;
            case NextSnapshots next:
                Begin(Kind.NextSnapshots).Write(next.AfterId);
                to.WriteNumbers(next.AfterSequenceNr, next.MaxBytes);
                break;
            case Parts parts:
                Begin(Kind.Parts).WriteNumbers(parts.Blob, parts.First, parts.Count);
                break;
            case Usage usage:
                Begin(Kind.Usage).Write(usage.Prefix);
                to.Write(usage.WithBytes);
                to.Write(usage.From);
                to.WriteNumbers(usage.AfterEvent, usage.AfterSnapshot);
                break;
        }

        BinaryWriter Begin(Kind kind)
        {
            to.Write((byte)kind);
            return to;
        }
    }

    /// <summary>Answered with a <see cref="JournalStatus"/>.</summary>
    internal sealed record Status : Request;

    /// <summary>Answered with a number. It starts every recovery, and is refused during an import.</summary>
    internal sealed record Highest(string Id) : Request;

    /// <summary>Answered with a page of <see cref="StoredEvent"/>s. Positions are sequence numbers.</summary>
    internal sealed record EventsOfId(string Id, PageBounds Bounds) : Request;

    /// <summary>Answered with a page of <see cref="StoredEvent"/>s, of one tag or of all. Positions are offsets.</summary>
    internal sealed record EventsInOrder(string? Tag, PageBounds Bounds) : Request;

    /// <summary>Answered with a page of <see cref="StoredId"/>s. Positions count the IDs in the order of their first writes.</summary>
    internal sealed record Ids(PageBounds Bounds) : Request;

    /// <summary>One step back over events from an offset. Answered with the offset that is reached, and the count that is left.</summary>
    internal sealed record CountBack(string? Tag, long From, long Count) : Request;

    /// <summary>Answered with a list of the newest <see cref="SnapshotRecord"/> in the range, which is empty if there is none.</summary>
    internal sealed record Snapshot(SnapshotRange Range) : Request;

    /// <summary>Answered with a list of <see cref="SnapshotRecord"/>s, ordered by the bytes of the ID and by number.</summary>
    internal sealed record NextSnapshots(string AfterId, long AfterSequenceNr, long MaxBytes) : Request;

    /// <summary>Answered with the bytes of those parts of a blob that exist.</summary>
    internal sealed record Parts(long Blob, long First, long Count) : Request;

    /// <summary>Answered with a <see cref="UsagePage"/> of the IDs with a prefix, from a position within one of them.</summary>
    internal sealed record Usage(string Prefix, bool WithBytes, string From, long AfterEvent, long AfterSnapshot) : Request
    {
        public static Usage Of(string prefix, bool withBytes) => new(prefix, withBytes, prefix, 0, long.MinValue);
    }
}
