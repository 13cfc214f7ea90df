using System.Buffers.Binary;
using System.Text;

namespace RaftActors.Journal.Wal;

/// <summary>The kind of a record in a segment. The numbers are on disk: never change one, only add.</summary>
internal enum RecordType : byte
{
    /// <summary>Defines the number by which later records of its segment refer to a persistence id, a manifest or a writer.</summary>
    Name = 1,

    /// <summary>One serialized event of a persistent actor or a stream's member.</summary>
    Event = 2,

    /// <summary>Deletes the events of a persistence id up to a sequence number. It also stores the id's highest sequence number.</summary>
    Delete = 3,

    /// <summary>
    /// Repeats a persistence id's highest and last deleted sequence numbers, before the segment that recorded them is dropped.
    /// </summary>
    Head = 4,

    /// <summary>Declares that the segments up to a number hold nothing live, so that their files may be removed.</summary>
    Trim = 5,

    /// <summary>
    /// Proves that the writes before it were complete, so that damage to them is not mistaken for a torn write. It changes no state.
    /// </summary>
    Mark = 6,
}

/// <summary>The flags in a record's header. The numbers are on disk.</summary>
[Flags]
internal enum RecordFlags : byte
{
    None = 0,

    /// <summary>
    /// On an event: the next event belongs to the same atomic write. Recovery drops an atomic write that lacks its last event.
    /// </summary>
    Continues = 1,

    /// <summary>On an event: it is a copy of an older record, made so that the original's segment can be dropped.</summary>
    Rewritten = 2,

    /// <summary>
    /// On a mark record, which proves the writes before it complete: the mark was written because the log was being closed in an orderly
    /// way.
    /// </summary>
    Closed = 4,
}

/// <summary>
/// The layout of the records in a segment: a common header of 24 bytes, then the fields of the record's type. Numbers are little-endian,
/// and records are padded with zeroes to a multiple of 8 bytes. The checksum covers the segment's salt and everything after the checksum
/// itself, so that records from an earlier use of the file are never valid.
/// </summary>
/// <remarks>
/// The fields, with their sizes in bytes:
/// <code>
/// Header        CRC32C 4, length without padding 4, LSN 8, index in its write 4, type 1, flags 1, reserved 2
/// Event         name numbers of persistence id, manifest, writer and adapter manifest 4 each,
///               sequence number 8, time 8, serializer 4, payload length 4, payload
/// Name          number 4, length 4, UTF-8
/// Delete, Head  name number of the persistence id 4, reserved 4, highest sequence number 8, deleted up to 8
/// Trim          reserved 8, segment 8
/// Mark          time 8
/// </code>
/// Names are numbered within a segment, so that each segment can be read without the others.
/// </remarks>
internal static class RecordFormat
{
    /// <summary>Every record begins at a multiple of this many bytes.</summary>
    public const int Alignment = 8;

    /// <summary>The bytes of an event record before its payload.</summary>
    public const int EventHeader = 64;

    /// <summary>The bytes of a name record before its UTF-8 text.</summary>
    public const int NameHeader = 32;

    /// <summary>
    /// The length in bytes of a delete or head record, which states a persistence id's highest and last deleted sequence numbers.
    /// </summary>
    public const int StateLength = 48;

    /// <summary>The length in bytes of a trim record, which declares old segments dead.</summary>
    public const int TrimLength = 40;

    /// <summary>The length in bytes of a mark, the record that proves the writes before it complete.</summary>
    public const int MarkLength = 32;

    /// <summary>The length in bytes of the shortest valid record.</summary>
    public const int Smallest = MarkLength;

    /// <summary>Rounds a record's length up to the <see cref="Alignment"/>, which gives the bytes that it takes in a segment.</summary>
    public static int Padded(int length) => (length + Alignment - 1) & ~(Alignment - 1);

    /// <summary>Returns the length, without padding, of an event record whose payload has this many bytes.</summary>
    public static int EventLength(int payload) => EventHeader + payload;

    /// <summary>Returns the length in bytes, without padding, of the record that defines this name.</summary>
    public static int NameLength(string name) => NameHeader + Encoding.UTF8.GetByteCount(name);

    /// <summary>Reads a record's length in bytes from its header. It includes the header, but not the padding.</summary>
    public static uint LengthOf(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt32LittleEndian(record[4..]);

    /// <summary>Reads a record's log sequence number (LSN), which counts all records of the log without a gap.</summary>
    public static ulong LsnOf(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt64LittleEndian(record[8..]);

    /// <summary>
    /// Returns the LSN of the first record of the disk write that this record was part of, which identifies that write. Recovery uses it to
    /// tell a torn last write from damage that a later write follows.
    /// </summary>
    public static ulong BatchOf(ReadOnlySpan<byte> record) => LsnOf(record) - BinaryPrimitives.ReadUInt32LittleEndian(record[16..]);

    /// <summary>Reads a record's type from its header.</summary>
    public static RecordType TypeOf(ReadOnlySpan<byte> record) => (RecordType)record[20];

    /// <summary>Reads a record's flags from its header.</summary>
    public static RecordFlags FlagsOf(ReadOnlySpan<byte> record) => (RecordFlags)record[21];

    /// <summary>
    /// Reads the name number after the header. A name record defines this number; in an event, delete or head record, it refers to the
    /// persistence id. Names are numbered within a segment, so that records need not repeat their text.
    /// </summary>
    public static uint ReferenceOf(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt32LittleEndian(record[24..]);

    /// <summary>Reads the text that a name record defines.</summary>
    public static string NameOf(ReadOnlySpan<byte> record) =>
        Encoding.UTF8.GetString(record.Slice(NameHeader, BinaryPrimitives.ReadInt32LittleEndian(record[28..])));

    /// <summary>Reads the name number of an event record's serializer manifest: an index into <see cref="Segment.Names"/>.</summary>
    public static uint ManifestOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadUInt32LittleEndian(e[28..]);

    /// <summary>Reads the name number of an event record's writer GUID: an index into <see cref="Segment.Names"/>.</summary>
    public static uint WriterOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadUInt32LittleEndian(e[32..]);

    /// <summary>Reads the name number of an event record's event adapter manifest: an index into <see cref="Segment.Names"/>.</summary>
    public static uint AdapterManifestOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadUInt32LittleEndian(e[36..]);

    /// <summary>Reads an event record's sequence number within its persistence id.</summary>
    public static long SequenceNrOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadInt64LittleEndian(e[40..]);

    /// <summary>Reads an event record's timestamp, in UTC ticks.</summary>
    public static long TicksOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadInt64LittleEndian(e[48..]);

    /// <summary>Reads the id of the Akka serializer that wrote an event record's payload.</summary>
    public static int SerializerOf(ReadOnlySpan<byte> e) => BinaryPrimitives.ReadInt32LittleEndian(e[56..]);

    /// <summary>Returns the serialized payload of an event record, without a copy.</summary>
    public static ReadOnlySpan<byte> PayloadOf(ReadOnlySpan<byte> e) =>
        e.Slice(EventHeader, BinaryPrimitives.ReadInt32LittleEndian(e[60..]));

    /// <summary>Reads the persistence id's highest sequence number from a delete or head record.</summary>
    public static long HighestOf(ReadOnlySpan<byte> state) => BinaryPrimitives.ReadInt64LittleEndian(state[32..]);

    /// <summary>Reads the sequence number of the persistence id's last deleted event from a delete or head record.</summary>
    public static long DeletedToOf(ReadOnlySpan<byte> state) => BinaryPrimitives.ReadInt64LittleEndian(state[40..]);

    /// <summary>
    /// Reads the number of the last segment that a trim record declares dead. The segments up to it hold nothing live, so their files may
    /// be removed.
    /// </summary>
    public static ulong TrimmedToOf(ReadOnlySpan<byte> trim) => BinaryPrimitives.ReadUInt64LittleEndian(trim[32..]);

    /// <summary>
    /// Returns the CRC32C state after a segment's salt, from which the checksums of all its records start. The salt is a random number for
    /// each segment, so that records left from an earlier use of the file fail their checksums.
    /// </summary>
    public static uint SaltState(ulong salt)
    {
        Span<byte> bytes = stackalloc byte[8];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, salt);
        return Castagnoli.Append(Castagnoli.Start, bytes);
    }

    /// <summary>
    /// Returns whether <paramref name="at"/> begins with a complete, well-formed record whose checksum is valid for the segment's salt. If
    /// so, <paramref name="length"/> is the record's length without padding.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> at, uint saltState, out int length)
    {
        length = 0;
        if (at.Length < Smallest)
        {
            return false;
        }

        uint claimed = LengthOf(at);
        if (claimed < Smallest || claimed > (uint)at.Length)
        {
            return false;
        }

        ReadOnlySpan<byte> record = at[..(int)claimed];
        uint checksum = Castagnoli.Finish(Castagnoli.Append(saltState, record[4..]));
        if (BinaryPrimitives.ReadUInt32LittleEndian(record) != checksum || !IsWellFormed(record))
        {
            return false;
        }

        length = (int)claimed;
        return true;
    }

    /// <summary>
    /// Writes the common header and the checksum of a record whose other fields are filled in. <paramref name="rest"/> is the end of the
    /// record that is in another buffer, such as a large payload, or is empty.
    /// </summary>
    public static void Seal(
        Span<byte> record, ReadOnlySpan<byte> rest, uint saltState, ulong lsn, uint indexInBatch, RecordType type, RecordFlags flags)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record[4..], record.Length + rest.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(record[8..], lsn);
        BinaryPrimitives.WriteUInt32LittleEndian(record[16..], indexInBatch);
        record[20] = (byte)type;
        record[21] = (byte)flags;
        record[22] = 0;
        record[23] = 0;
        uint state = Castagnoli.Append(saltState, record[4..]);
        state = Castagnoli.Append(state, rest);
        BinaryPrimitives.WriteUInt32LittleEndian(record, Castagnoli.Finish(state));
    }

    /// <summary>
    /// Returns whether a record is long enough for its type, and its inner length matches. A valid checksum only proves that these bytes
    /// were written; this check guards against a bug in the writer.
    /// </summary>
    private static bool IsWellFormed(ReadOnlySpan<byte> record) => TypeOf(record) switch
    {
        RecordType.Event =>
            record.Length >= EventHeader && BinaryPrimitives.ReadInt32LittleEndian(record[60..]) == record.Length - EventHeader,
        RecordType.Name =>
            record.Length >= NameHeader && BinaryPrimitives.ReadInt32LittleEndian(record[28..]) == record.Length - NameHeader,
        RecordType.Delete or RecordType.Head => record.Length >= StateLength,
        RecordType.Trim => record.Length >= TrimLength,
        _ => true,
    };
}
