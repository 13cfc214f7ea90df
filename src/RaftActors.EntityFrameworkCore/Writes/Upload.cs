namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// Identifies the first parts of a commit that is too large for one log entry: those that are stored so far, or all of them.
/// </summary>
/// <param name="Number">
/// The commit's number, from 1, among the large commits that a node sends during one turn with the write lock. A migration may have
/// several.
/// </param>
/// <param name="Parts">The number of parts.</param>
internal readonly record struct Upload(int Number, int Parts)
{
    /// <summary>Reads the commit's number and its count of parts, as <see cref="Write"/> has written them.</summary>
    public static Upload Read(BinaryReader from) => new(from.Read7BitEncodedInt(), from.Read7BitEncodedInt());

    /// <summary>Writes the commit's number and its count of parts, each in seven-bit encoding.</summary>
    public void Write(BinaryWriter to)
    {
        to.Write7BitEncodedInt(Number);
        to.Write7BitEncodedInt(Parts);
    }
}
