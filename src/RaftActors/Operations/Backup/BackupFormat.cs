using System.Buffers.Binary;
using System.Text;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The bytes of a backup file, version 1. docs/internals/formats.md lists them field by field.</summary>
/// <remarks>
/// The magic and the version, then records: for each stream a <see cref="StreamRecord"/>, its <see cref="EntriesRecord"/>s and its
/// <see cref="SnapshotRecord"/>s; last the <see cref="EndRecord"/>. Each checksum continues the one before it, so a record that is missing
/// or out of place fails like a damaged one. A record's head has a checksum of its own, so that a damaged length allocates nothing.
/// </remarks>
internal static class BackupFormat
{
    /// <summary>The format version that this release writes, and the only one that it reads.</summary>
    public const int Version = 1;

    /// <summary>The bytes at the start of a backup file: the magic and the version.</summary>
    public const int PreambleSize = 12;

    /// <summary>The bytes before each record's payload: its kind, its length, and the checksum of those.</summary>
    public const int HeadSize = 12;

    /// <summary>The bytes of the CRC-32C that follows a record's head, and of the one that follows its payload.</summary>
    public const int ChecksumSize = 4;

    /// <summary>The largest payload of a record that a reader accepts. It is above the largest batch that the settings allow.</summary>
    public const int MaxPayloadBytes = (1 << 30) + (1 << 28);

    /// <summary>The kind of the record that begins a stream and describes it, as a <see cref="StreamBackup"/>.</summary>
    public const byte StreamRecord = 1;

    /// <summary>The kind of a record that holds one batch of the current stream's log entries.</summary>
    public const byte EntriesRecord = 2;

    /// <summary>The kind of a record that holds the next part of the current stream's snapshot. These follow all its entries.</summary>
    public const byte SnapshotRecord = 3;

    /// <summary>The kind of a backup's last record, which holds its <see cref="BackupGaps"/>. A file without it is truncated.</summary>
    public const byte EndRecord = 4;

    /// <summary>
    /// The kind of a record that cancels the current stream, which could not be finished. It occurs only on the way to a file, never in
    /// one: the stream's bytes and this record are dropped, and the checksum continues from before them.
    /// </summary>
    public const byte DiscardRecord = 5;

    /// <summary>The bytes of the fixed fields of a stream record, which the stream's name follows.</summary>
    private const int StreamFieldsSize = 88;

    /// <summary>
    /// The bytes of the fixed fields with which a stream record names the catalog that created the stream: the first and last stream id
    /// that this catalog assigns, and the length of its name.
    /// </summary>
    private const int CatalogFieldsSize = 12;

    /// <summary>The first bytes of every backup file.</summary>
    public static ReadOnlySpan<byte> Magic => "RAFTBKUP"u8;

    /// <summary>
    /// Encodes the payload of a stream record: the fixed fields, the name, and optionally the catalog and the SQLite version.
    /// </summary>
    public static byte[] Encode(StreamBackup stream)
    {
        byte[] name = Encoding.UTF8.GetBytes(stream.Name ?? "");
        byte[] bytes = new byte[StreamFieldsSize + name.Length];
        Span<byte> at = bytes;
        stream.BackupId.TryWriteBytes(at);
        BinaryPrimitives.WriteUInt32LittleEndian(at[16..], stream.Id.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(at[20..], stream.Identity.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[24..], stream.TakenAt.ToUnixTimeMilliseconds());
        BinaryPrimitives.WriteInt64LittleEndian(at[32..], stream.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[40..], stream.LastIndex.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[48..], stream.SnapshotTerm.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[56..], stream.SnapshotIndex.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[64..], stream.SnapshotBytes);
        BinaryPrimitives.WriteInt64LittleEndian(at[72..], stream.Bytes - stream.SnapshotBytes);
        BinaryPrimitives.WriteInt32LittleEndian(at[80..], stream.EffectiveVersion);
        BinaryPrimitives.WriteInt32LittleEndian(at[84..], name.Length);
        name.CopyTo(at[StreamFieldsSize..]);
        byte[]? catalog = stream.Catalog is { } key ? Encode(key) : null;
        if (stream.SqliteVersion is null)
        {
            return [.. bytes, .. catalog ?? []];
        }

        // Every release reads a catalog without a name as none.
        return [.. bytes, .. catalog ?? new byte[CatalogFieldsSize], .. Encoding.UTF8.GetBytes(stream.SqliteVersion), 0];
    }

    /// <summary>
    /// Decodes the payload of a stream record; null if its values are impossible. Bytes after the known fields are ignored.
    /// </summary>
    public static StreamBackup? DecodeStream(ReadOnlySpan<byte> at)
    {
        if (at.Length < StreamFieldsSize)
        {
            return null;
        }

        long takenAt = BinaryPrimitives.ReadInt64LittleEndian(at[24..]);
        long snapshotBytes = BinaryPrimitives.ReadInt64LittleEndian(at[64..]);
        long entryBytes = BinaryPrimitives.ReadInt64LittleEndian(at[72..]);
        int name = BinaryPrimitives.ReadInt32LittleEndian(at[84..]);
        if (name < 0 || name > at.Length - StreamFieldsSize || takenAt < 0 || takenAt > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            || snapshotBytes < 0 || entryBytes < 0)
        {
            return null;
        }

        StreamBackup stream = new()
        {
            BackupId = new Guid(at[..16]),
            Id = new StreamId(BinaryPrimitives.ReadUInt32LittleEndian(at[16..])),
            Identity = new StreamIdentity(BinaryPrimitives.ReadUInt32LittleEndian(at[20..])),
            TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(takenAt),
            Term = new Term(BinaryPrimitives.ReadInt64LittleEndian(at[32..])),
            LastIndex = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(at[40..])),
            SnapshotTerm = new Term(BinaryPrimitives.ReadInt64LittleEndian(at[48..])),
            SnapshotIndex = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(at[56..])),
            SnapshotBytes = snapshotBytes,
            Bytes = snapshotBytes + entryBytes,
            EffectiveVersion = BinaryPrimitives.ReadInt32LittleEndian(at[80..]),
            Name = name == 0 ? null : Encoding.UTF8.GetString(at.Slice(StreamFieldsSize, name)),
            Catalog = DecodeCatalog(at[(StreamFieldsSize + name)..]),
            SqliteVersion = DecodeSqliteVersion(at[(StreamFieldsSize + name)..]),
        };
        bool hasSnapshot = stream.SnapshotIndex > LogIndex.Zero;
        bool isPossible = stream.LastIndex > LogIndex.Zero && stream.SnapshotIndex >= LogIndex.Zero
            && stream.SnapshotIndex <= stream.LastIndex && stream.SnapshotTerm <= stream.Term
            && hasSnapshot == (snapshotBytes > 0) && hasSnapshot == (stream.SnapshotTerm > Term.Zero);
        return isPossible ? stream : null;
    }

    /// <summary>Encodes a stream's catalog for its stream record: the catalog's range of ids, and its name.</summary>
    private static byte[] Encode(CatalogKey catalog)
    {
        byte[] name = Encoding.UTF8.GetBytes(catalog.Name);
        Span<byte> fields = stackalloc byte[CatalogFieldsSize];
        BinaryPrimitives.WriteUInt32LittleEndian(fields, catalog.First);
        BinaryPrimitives.WriteUInt32LittleEndian(fields[4..], catalog.Last);
        BinaryPrimitives.WriteInt32LittleEndian(fields[8..], name.Length);
        return [.. fields, .. name];
    }

    /// <summary>Decodes the zero-terminated SQLite version at the end of a stream record; null if the record has none.</summary>
    /// <param name="at">The record from the fields of the catalog on, which the version follows.</param>
    private static string? DecodeSqliteVersion(ReadOnlySpan<byte> at)
    {
        int name = at.Length < CatalogFieldsSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(at[8..]);
        ReadOnlySpan<byte> rest = name >= 0 && name <= at.Length - CatalogFieldsSize ? at[(CatalogFieldsSize + name)..] : [];
        int length = rest.IndexOf((byte)0);
        return length > 0 ? Encoding.UTF8.GetString(rest[..length]) : null;
    }

    /// <summary>Decodes the catalog that follows the name in a stream record; null if the record has none, or one without a name.</summary>
    private static CatalogKey? DecodeCatalog(ReadOnlySpan<byte> at)
    {
        int length = at.Length < CatalogFieldsSize ? 0 : BinaryPrimitives.ReadInt32LittleEndian(at[8..]);
        string name = length > 0 && length <= at.Length - CatalogFieldsSize
            ? Encoding.UTF8.GetString(at.Slice(CatalogFieldsSize, length))
            : "";
        return string.IsNullOrWhiteSpace(name)
            ? null
            : new CatalogKey(name, BinaryPrimitives.ReadUInt32LittleEndian(at), BinaryPrimitives.ReadUInt32LittleEndian(at[4..]));
    }
}
