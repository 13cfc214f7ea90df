namespace RaftActors.Persistence.Format;

/// <summary>An event with its position in the journal.</summary>
/// <param name="Offset">Its position in the total order.</param>
/// <param name="Id">Its persistence ID; empty in the pages of one ID.</param>
/// <param name="SequenceNr">Its number.</param>
/// <param name="Record">An encoded <see cref="EventRecord"/>.</param>
internal readonly record struct StoredEvent(long Offset, string Id, long SequenceNr, byte[] Record)
{
    /// <summary>At least its encoded size.</summary>
    public int Size => Binary.Utf8.GetByteCount(Id) + Record.Length + 24;

    public static StoredEvent Read(BinaryReader from) => new(from.ReadNumber(), from.ReadString(), from.ReadNumber(), from.ReadBytes());

    public static void Write(StoredEvent stored, BinaryWriter to)
    {
        to.WriteNumbers(stored.Offset);
        to.Write(stored.Id);
        to.WriteNumbers(stored.SequenceNr);
        to.WriteBytes(stored.Record);
    }
}
