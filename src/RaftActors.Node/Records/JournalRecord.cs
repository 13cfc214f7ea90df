using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary>An event or a snapshot, as an operator sees it.</summary>
/// <param name="Id">Its persistence ID.</param>
/// <param name="Number">Its sequence number.</param>
/// <param name="Ticks">Its time.</param>
/// <param name="Payload">Its content may be in a blob.</param>
/// <param name="Hash">Changes with anything in it.</param>
internal sealed record JournalRecord(string Id, long Number, long Ticks, Payload Payload, byte[] Hash)
{
    /// <summary>Null for a snapshot.</summary>
    public EventRecord? Event { get; init; }

    public long Offset { get; init; }

    public string Kind => Event is null ? "snapshot" : "event";

    public static JournalRecord Of(SnapshotRecord snapshot) =>
        new(snapshot.Id, snapshot.SequenceNr, snapshot.Timestamp, snapshot.Payload, Repair.HashOf(snapshot));

    public static JournalRecord Of(StoredEvent stored)
    {
        EventRecord record = EventRecord.Decode(stored.Record);
        return new(stored.Id, stored.SequenceNr, record.Timestamp, record.Payload, Repair.HashOf(stored))
        {
            Event = record,
            Offset = stored.Offset,
        };
    }

    /// <param name="replacement">Null to remove it.</param>
    public Repair RepairWith(JournalRecord? replacement) => Event is null
        ? new Repair.OfSnapshot(Id, Number, Hash, replacement?.Payload)
        : new Repair.OfEvent(Id, Number, Hash, replacement?.Payload, replacement?.Event!.AdapterManifest ?? "");

    public override string ToString() => $"{Kind} {Number} of '{Id}'";
}
