using System.Buffers;
using System.Buffers.Binary;

namespace RaftActors.Sqlite.Files;

/// <summary>Writes or reads one export.</summary>
/// <remarks>
/// Little-endian. The header: "RaftSQL" and a zero 8, version 4 (1), page size 4. Then for each page of the
/// <see cref="DatabaseFile"/>, in any order: its number 4 (from 1), its content, checksum 4. The end: zero 4, checksum 4. Each checksum is
/// the CRC-32C of all bytes before it except the checksums.
/// </remarks>
internal sealed class ExportFormat
{
    public const int HeaderBytes = 16;

    private const int Version = 1;

    private uint _checksum;

    private ExportFormat(ReadOnlySpan<byte> header) =>
        (PageBytes, _checksum) = (BinaryPrimitives.ReadInt32LittleEndian(header[12..]), Castagnoli.Append(Castagnoli.Start, header));

    public int PageBytes { get; }

    public int RecordBytes => PageBytes + (2 * sizeof(uint));

    private static ReadOnlySpan<byte> Magic => "RaftSQL\0"u8;

    public static ExportFormat WriteHeader(IBufferWriter<byte> to, int pageBytes)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], Version);
        BinaryPrimitives.WriteInt32LittleEndian(header[12..], pageBytes);
        to.Write(header);
        return new ExportFormat(header);
    }

    /// <exception cref="InvalidDataException">It is damaged, or of another engine.</exception>
    /// <exception cref="NotSupportedException">A later release has written it.</exception>
    public static ExportFormat ReadHeader(ReadOnlySpan<byte> header) =>
        header.Length < HeaderBytes || !header.StartsWith(Magic) ? throw new InvalidDataException("it is not a copy of a state in SQLite")
        : BinaryPrimitives.ReadUInt32LittleEndian(header[8..]) is > Version and var version
            ? throw new NotSupportedException($"the copy of the state has format {version}, of a later release of RaftActors")
        : new ExportFormat(header) is { PageBytes: >= 512 and <= 65536 } format ? format
        : throw Damaged();

    /// <summary>The number 0 without content is the end.</summary>
    public void Write(IBufferWriter<byte> to, uint number, ReadOnlySpan<byte> page)
    {
        Span<byte> record = to.GetSpan(RecordBytes)[..(page.Length + (2 * sizeof(uint)))];
        BinaryPrimitives.WriteUInt32LittleEndian(record, number);
        page.CopyTo(record[sizeof(uint)..]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[^sizeof(uint)..], Checksum(record));
        to.Advance(record.Length);
    }

    /// <summary>Reads the record that the bytes start with. Returns the number of its page, or 0 at the end.</summary>
    /// <exception cref="InvalidDataException">It is damaged or incomplete.</exception>
    public uint Read(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> page)
    {
        int length = BinaryPrimitives.TryReadUInt32LittleEndian(bytes, out uint number) && number == 0 ? 2 * sizeof(uint) : RecordBytes;
        if (bytes.Length < length || Checksum(bytes[..length]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[(length - sizeof(uint))..]))
        {
            throw Damaged();
        }

        page = bytes[sizeof(uint)..(length - sizeof(uint))];
        return number;
    }

    private static InvalidDataException Damaged() => new("the copy of the state is damaged or incomplete");

    private uint Checksum(ReadOnlySpan<byte> record) => Castagnoli.Finish(_checksum = Castagnoli.Append(_checksum, record[..^sizeof(uint)]));
}
