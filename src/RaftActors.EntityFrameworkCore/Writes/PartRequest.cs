namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The command that stores one part of a large commit. Members keep the part until that commit is applied. It may be sent more than once.
/// </summary>
/// <param name="Ticket">
/// The ID of the sender's place in the write lock's <see cref="WriteQueue"/>. The part is kept only while that has the lock.
/// </param>
/// <param name="Before">The commit's number, and how many of its parts come before this one.</param>
/// <param name="Bytes">This part's share of the encoded steps; see <see cref="PartFormat"/>.</param>
internal sealed record PartRequest(long Ticket, Upload Before, byte[] Bytes) : Request
{
    /// <summary>
    /// Reads a part that <see cref="Write"/> has written. The length is checked first, so that damaged bytes cause no huge allocation.
    /// </summary>
    public static PartRequest Read(BinaryReader from)
    {
        long ticket = from.ReadInt64();
        Upload before = Upload.Read(from);
        int length = from.Read7BitEncodedInt();
        bool isWhole = length <= from.BaseStream.Length - from.BaseStream.Position;
        return isWhole ? new(ticket, before, from.ReadBytes(length)) : throw new EndOfStreamException();
    }

    /// <summary>Writes the part's ticket, its position and its bytes, for the log.</summary>
    public void Write(BinaryWriter to)
    {
        to.Write(Ticket);
        Before.Write(to);
        to.Write7BitEncodedInt(Bytes.Length);
        to.Write(Bytes);
    }
}
