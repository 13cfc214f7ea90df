using System.Buffers.Binary;
using System.Data.Common;

namespace RaftActors.Persistence.Store;

/// <summary>The row of a persistence ID.</summary>
/// <param name="Key">Its key; 0 if it has no row yet.</param>
/// <param name="Highest">The highest number that was stored.</param>
/// <param name="DeletedTo">Its events up to this number are deleted, although their rows may still exist.</param>
/// <param name="Spent">The last number of the latest write that ended with rejected events.</param>
/// <param name="Writers">The hashes of its latest writers, the current one first.</param>
internal readonly record struct Entity(long Key, long Highest, long DeletedTo, long Spent, byte[] Writers)
{
    /// <summary>The columns for <see cref="Read"/>. The highest number comes from the index, which spares writes an update.</summary>
    public const string Columns = """
        entity, max(deleted_to, ifnull((SELECT max(sequence_nr) FROM events WHERE events.entity = entities.entity), 0)),
        deleted_to, spent, writers
        """;

    // An older writer is refused by its numbers, unless as many of its events in a row were rejected.
    private const int RememberedWriters = 8;

    public static Entity Read(DbDataReader row) => new(row.GetInt64(0), row.GetInt64(1), row.GetInt64(2), row.GetInt64(3), (byte[])row[4]);

    public static Entity Find(Sql sql, string id)
    {
        using DbDataReader row = sql.Read($"SELECT {Columns} FROM entities WHERE id = ?", id);
        return row.Read() ? Read(row) : new Entity(0, 0, 0, 0, []);
    }

    public bool HasSuperseded(long writer) => IndexOf(writer) > 0;

    /// <summary>The writers once this one has written: the same array if nothing changes.</summary>
    public byte[] WritersAfter(long writer)
    {
        if (writer == 0 || IndexOf(writer) == 0)
        {
            return Writers;
        }

        byte[] writers = new byte[Math.Min(Writers.Length + sizeof(long), RememberedWriters * sizeof(long))];
        BinaryPrimitives.WriteInt64LittleEndian(writers, writer);
        Writers.AsSpan(0, writers.Length - sizeof(long)).CopyTo(writers.AsSpan(sizeof(long)));
        return writers;
    }

    private int IndexOf(long writer)
    {
        for (int at = 0; at < Writers.Length; at += sizeof(long))
        {
            if (BinaryPrimitives.ReadInt64LittleEndian(Writers.AsSpan(at)) == writer)
            {
                return at / sizeof(long);
            }
        }

        return -1;
    }
}
