using System.Buffers.Binary;

namespace WalShipping;

/// <summary>An entry of the stream.</summary>
/// <param name="Kind">Decides what the other fields mean.</param>
/// <param name="Timeline">Each promotion of a server starts a new one.</param>
/// <param name="Start">A position in the WAL.</param>
/// <param name="Data">The payload.</param>
internal readonly record struct WalRecord(WalRecordKind Kind, uint Timeline, ulong Start, ReadOnlyMemory<byte> Data)
{
    // Kind 1, timeline 4, start 8.
    private const int HeaderSize = 13;

    /// <summary>Allocates an entry whose payload the caller fills in.</summary>
    public static (byte[] Entry, Memory<byte> Payload) Prepare(WalRecordKind kind, uint timeline, ulong start, int length)
    {
        byte[] entry = new byte[HeaderSize + length];
        entry[0] = (byte)kind;
        BinaryPrimitives.WriteUInt32LittleEndian(entry.AsSpan(1), timeline);
        BinaryPrimitives.WriteUInt64LittleEndian(entry.AsSpan(5), start);
        return (entry, entry.AsMemory(HeaderSize));
    }

    public static WalRecord Read(ReadOnlyMemory<byte> entry) => new(
        (WalRecordKind)entry.Span[0],
        BinaryPrimitives.ReadUInt32LittleEndian(entry.Span[1..]),
        BinaryPrimitives.ReadUInt64LittleEndian(entry.Span[5..]),
        entry[HeaderSize..]);

    public byte[] Encode()
    {
        (byte[] entry, Memory<byte> payload) = Prepare(Kind, Timeline, Start, Data.Length);
        Data.CopyTo(payload);
        return entry;
    }
}

/// <summary>The numbers are stored in the log.</summary>
internal enum WalRecordKind : byte
{
    /// <summary>WAL bytes from <see cref="WalRecord.Start"/> on.</summary>
    Wal = 0,

    /// <summary>The history file of a timeline. Unless the start is 0, it is accepted only while the archive ends there.</summary>
    History = 1,

    /// <summary>The <see cref="DatabaseIdentity"/> that the archive belongs to.</summary>
    Identity = 2,
}
