using System.Buffers.Binary;
using System.Globalization;

namespace WalShipping;

/// <summary>What <c>initdb</c> fixed for a database and all its copies.</summary>
/// <param name="SystemId">PostgreSQL's system identifier; 0 while it is not known.</param>
/// <param name="SegmentSize">The bytes of one WAL file.</param>
internal readonly record struct DatabaseIdentity(ulong SystemId, uint SegmentSize)
{
    public const int Size = 12;

    /// <summary>Archives that never recorded an identity have segments of PostgreSQL's default size.</summary>
    public static DatabaseIdentity Unknown { get; } = new(0, 16 * 1024 * 1024);

    public static DatabaseIdentity Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]));

    public byte[] Encode()
    {
        byte[] bytes = new byte[Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, SystemId);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), SegmentSize);
        return bytes;
    }

    public ulong SegmentStart(ulong position) => position - (position % SegmentSize);

    /// <summary>The name by which PostgreSQL asks the archive for the segment with this position.</summary>
    public string FileOf(uint timeline, ulong position) =>
        string.Create(CultureInfo.InvariantCulture, $"{timeline:X8}{position >> 32:X8}{(uint)position / SegmentSize:X8}");
}
