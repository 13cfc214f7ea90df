using System.Buffers.Binary;
using System.Text;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// What two nodes say to each other while one fetches the application's state from the other: plain bytes, little-endian, the first one
/// says what they are.
/// </summary>
internal static class StateFrames
{
    public const byte Open = 1;
    public const byte Read = 2;
    public const byte Close = 3;
    public const byte Failed = 10;
    public const byte Opened = 11;
    public const byte NotYet = 12;
    public const byte Block = 13;

    private const int BlockHeader = 1 + (2 * sizeof(long)) + sizeof(uint);

    /// <summary>A request or answer of two numbers: the stream or transfer, and where to read.</summary>
    public static byte[] Numbers(byte kind, ulong first, long second = 0)
    {
        byte[] frame = new byte[1 + (2 * sizeof(long))];
        frame[0] = kind;
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(1), first);
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(1 + sizeof(long)), second);
        return frame;
    }

    public static bool TryReadNumbers(ReadOnlySpan<byte> frame, out ulong first, out long second)
    {
        bool fits = frame.Length == 1 + (2 * sizeof(long));
        first = fits ? BinaryPrimitives.ReadUInt64LittleEndian(frame[1..]) : 0;
        second = fits ? BinaryPrimitives.ReadInt64LittleEndian(frame[(1 + sizeof(long))..]) : 0;
        return fits;
    }

    public static byte[] Failure(string reason) => [Failed, .. Encoding.UTF8.GetBytes(reason)];

    public static string ReasonOf(ReadOnlySpan<byte> frame) => Encoding.UTF8.GetString(frame[1..]);

    /// <summary>A part of the state, with what the whole is.</summary>
    public static byte[] Part(LogIndex index, long length, ReadOnlySpan<byte> data)
    {
        byte[] frame = new byte[BlockHeader + data.Length];
        frame[0] = Block;
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(1), index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(1 + sizeof(long)), length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(BlockHeader - sizeof(uint)), Crc32C.Compute(data));
        data.CopyTo(frame.AsSpan(BlockHeader));
        return frame;
    }

    /// <exception cref="RaftActorsException">It was damaged on the way.</exception>
    public static (LogIndex Index, long Length, ReadOnlyMemory<byte> Data) ReadPart(byte[] frame)
    {
        ReadOnlySpan<byte> header = frame.Length >= BlockHeader
            ? frame.AsSpan(1, BlockHeader - 1)
            : throw new RaftActorsException("A part of the state was truncated in transit.");
        ReadOnlyMemory<byte> data = frame.AsMemory(BlockHeader);
        if (Crc32C.Compute(data.Span) != BinaryPrimitives.ReadUInt32LittleEndian(header[(2 * sizeof(long))..]))
        {
            throw new RaftActorsException("A part of the state was damaged in transit.");
        }

        LogIndex index = new(BinaryPrimitives.ReadInt64LittleEndian(header));
        return (index, BinaryPrimitives.ReadInt64LittleEndian(header[sizeof(long)..]), data);
    }
}
