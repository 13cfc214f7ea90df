namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The first parts of a commit that is too large for one entry.</summary>
/// <param name="Number">Rises with each such commit of one ticket, because a migration may have several.</param>
/// <param name="Parts">How many parts.</param>
internal readonly record struct Upload(int Number, int Parts)
{
    public static Upload Read(BinaryReader from) => new(from.Read7BitEncodedInt(), from.Read7BitEncodedInt());

    public void Write(BinaryWriter to)
    {
        to.Write7BitEncodedInt(Number);
        to.Write7BitEncodedInt(Parts);
    }
}
