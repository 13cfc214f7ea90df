namespace RaftActors.Persistence.Format;

/// <summary>A persistence ID that has written to the journal.</summary>
/// <param name="Id">The ID.</param>
/// <param name="Highest">Its highest sequence number, also if that event is deleted.</param>
/// <param name="DeletedTo">Its events up to this number are deleted.</param>
internal readonly record struct StoredId(string Id, long Highest, long DeletedTo)
{
    /// <summary>At least its encoded size.</summary>
    public int Size => Binary.Utf8.GetByteCount(Id) + 24;

    public static StoredId Read(BinaryReader from) => new(from.ReadString(), from.ReadNumber(), from.ReadNumber());

    public static void Write(StoredId stored, BinaryWriter to)
    {
        to.Write(stored.Id);
        to.WriteNumbers(stored.Highest, stored.DeletedTo);
    }
}
