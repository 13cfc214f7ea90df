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
    public const int Version = 1;
    public const int PreambleSize = 12;
    public const int HeadSize = 12;
    public const int ChecksumSize = 4;

    /// <summary>Above the largest batch that the settings allow.</summary>
    public const int MaxPayloadBytes = (1 << 30) + (1 << 28);

    public const byte StreamRecord = 1;
    public const byte EntriesRecord = 2;
    public const byte SnapshotRecord = 3;
    public const byte EndRecord = 4;

    /// <summary>
    /// Only on the way to a file, never in one: the current stream could not be finished. Its bytes and these are dropped, and the
    /// checksum continues from before them.
    /// </summary>
    public const byte DiscardRecord = 5;

    private const int StreamFieldsSize = 88;
    private const int CatalogFieldsSize = 12;

    public static ReadOnlySpan<byte> Magic => "RAFTBKUP"u8;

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

    /// <summary>Null when the contents are impossible. Bytes after the known fields are skipped.</summary>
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

    private static byte[] Encode(CatalogKey catalog)
    {
        byte[] name = Encoding.UTF8.GetBytes(catalog.Name);
        Span<byte> fields = stackalloc byte[CatalogFieldsSize];
        BinaryPrimitives.WriteUInt32LittleEndian(fields, catalog.First);
        BinaryPrimitives.WriteUInt32LittleEndian(fields[4..], catalog.Last);
        BinaryPrimitives.WriteInt32LittleEndian(fields[8..], name.Length);
        return [.. fields, .. name];
    }

    /// <param name="at">Starts with the catalog, which the version follows.</param>
    private static string? DecodeSqliteVersion(ReadOnlySpan<byte> at)
    {
        int name = at.Length < CatalogFieldsSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(at[8..]);
        ReadOnlySpan<byte> rest = name >= 0 && name <= at.Length - CatalogFieldsSize ? at[(CatalogFieldsSize + name)..] : [];
        int length = rest.IndexOf((byte)0);
        return length > 0 ? Encoding.UTF8.GetString(rest[..length]) : null;
    }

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
