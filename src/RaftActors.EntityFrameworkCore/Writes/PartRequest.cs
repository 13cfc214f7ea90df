namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>One part of a large commit, which members keep until that is applied. It may be sent more than once.</summary>
/// <param name="Ticket">It is kept only while this is the head of the <see cref="WriteQueue"/>.</param>
/// <param name="Before">The parts that come before it.</param>
/// <param name="Bytes">Its share of the <see cref="PartFormat"/>.</param>
internal sealed record PartRequest(long Ticket, Upload Before, byte[] Bytes) : Request
{
    public static PartRequest Read(BinaryReader from)
    {
        long ticket = from.ReadInt64();
        Upload before = Upload.Read(from);
        int length = from.Read7BitEncodedInt();
        bool isWhole = length <= from.BaseStream.Length - from.BaseStream.Position;
        return isWhole ? new(ticket, before, from.ReadBytes(length)) : throw new EndOfStreamException();
    }

    public void Write(BinaryWriter to)
    {
        to.Write(Ticket);
        Before.Write(to);
        to.Write7BitEncodedInt(Bytes.Length);
        to.Write(Bytes);
    }
}
