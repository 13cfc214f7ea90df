namespace RaftActors.Persistence.Format;

/// <summary>The snapshot of a persistent actor. Its timestamp is in ticks.</summary>
internal sealed record SnapshotRecord(string Id, long SequenceNr, long Timestamp, Payload Payload)
{
    public static SnapshotRecord Read(BinaryReader from) => new(from.ReadString(), from.ReadNumber(), from.ReadInt64(), Payload.Read(from));

    public static void Write(SnapshotRecord snapshot, BinaryWriter to)
    {
        to.Write(snapshot.Id);
        to.WriteNumbers(snapshot.SequenceNr);
        to.Write(snapshot.Timestamp);
        snapshot.Payload.Write(to);
    }
}
