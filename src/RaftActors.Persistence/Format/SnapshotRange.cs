namespace RaftActors.Persistence.Format;

/// <summary>The snapshots of one persistence ID within inclusive bounds. Timestamps are in ticks.</summary>
internal sealed record SnapshotRange(string Id, long MinSequenceNr, long MaxSequenceNr, long MinTimestamp, long MaxTimestamp)
{
    public static SnapshotRange Read(BinaryReader from) =>
        new(from.ReadString(), from.ReadNumber(), from.ReadNumber(), from.ReadNumber(), from.ReadNumber());

    public void Write(BinaryWriter to)
    {
        to.Write(Id);
        to.WriteNumbers(MinSequenceNr, MaxSequenceNr, MinTimestamp, MaxTimestamp);
    }
}
