namespace RaftActors.Persistence.Format;

/// <summary>What a persistence ID holds, or a part of that if its page ends within it.</summary>
/// <param name="Stored">The ID. Its numbers are 0 if it has only snapshots.</param>
/// <param name="Events">Without the deleted ones.</param>
/// <param name="Snapshots">Their number.</param>
/// <param name="Bytes">The payloads of both; 0 unless they were asked for.</param>
internal readonly record struct IdUsage(StoredId Stored, long Events, long Snapshots, long Bytes)
{
    public static IdUsage Read(BinaryReader from) => new(StoredId.Read(from), from.ReadNumber(), from.ReadNumber(), from.ReadNumber());

    public static void Write(IdUsage usage, BinaryWriter to)
    {
        StoredId.Write(usage.Stored, to);
        to.WriteNumbers(usage.Events, usage.Snapshots, usage.Bytes);
    }

    public IdUsage Plus(IdUsage rest) => new(rest.Stored, Events + rest.Events, Snapshots + rest.Snapshots, Bytes + rest.Bytes);
}
