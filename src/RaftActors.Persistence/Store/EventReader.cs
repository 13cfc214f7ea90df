using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Answers the requests for events and persistence IDs. Writes wait meanwhile, so each reads a bounded number of rows.</summary>
internal sealed class EventReader(Sql sql, OffsetTable offsets)
{
    private const int MaxRows = 2000;

    private const string EventColumns = "ordering, id, sequence_nr, record, sequence_nr <= deleted_to";
    private const string AllEvents = "events CROSS JOIN entities USING (entity)";
    private const string TaggedEvents = "tags CROSS JOIN events USING (ordering) CROSS JOIN entities USING (entity)";

    public Page<StoredEvent> Read(Request.EventsOfId request)
    {
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        Entity entity = Entity.Find(sql, request.Id);
        using DbDataReader rows = sql.Read(
            """
            SELECT ordering, '', sequence_nr, record, 0 FROM events
            WHERE entity = ? AND sequence_nr > ? AND sequence_nr <= ? ORDER BY sequence_nr
            """,
            entity.Key,
            Math.Max(bounds.After, entity.DeletedTo),
            bounds.UpTo);
        return Fill(rows, 2, bounds, head, entity.Highest, EventOf) with { DeletedTo = entity.DeletedTo };
    }

    public Page<StoredEvent> Read(Request.EventsInOrder request)
    {
        const string Range = "ordering > ?1 AND ordering <= ?2 ORDER BY ordering";
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        using DbDataReader rows = request.Tag is { } tag
            ? sql.Read($"SELECT {EventColumns} FROM {TaggedEvents} WHERE tag = ?3 AND {Range}", bounds.After, bounds.UpTo, tag)
            : sql.Read($"SELECT {EventColumns} FROM {AllEvents} WHERE {Range}", bounds.After, bounds.UpTo);
        return Fill(rows, 0, bounds, head, head, EventOf);
    }

    public Page<StoredId> Read(Request.Ids request)
    {
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        long last = sql.Number("SELECT max(entity) FROM entities") ?? 0;
        using DbDataReader rows = sql.Read(
            $"SELECT {Entity.Columns}, id FROM entities WHERE entity > ? AND entity <= ? ORDER BY entity", bounds.After, bounds.UpTo);
        return Fill<StoredId>(rows, 0, bounds, head, last, static row =>
        {
            StoredId id = new(row.GetString(5), row.GetInt64(1), row.GetInt64(2));
            return (id, id.Size);
        });
    }

    public (long Offset, long Left) Read(Request.CountBack request)
    {
        const string Range = "ordering <= ?1 ORDER BY ordering DESC";
        using DbDataReader rows = request.Tag is { } tag
            ? sql.Read($"SELECT ordering, sequence_nr <= deleted_to FROM {TaggedEvents} WHERE tag = ?2 AND {Range}", request.From, tag)
            : sql.Read($"SELECT ordering, sequence_nr <= deleted_to FROM {AllEvents} WHERE {Range}", request.From);
        long left = request.Count;
        for (int count = 0; rows.Read(); count++)
        {
            if (left <= 0 || count == MaxRows)
            {
                return (rows.GetInt64(0), left);
            }

            left -= 1 - rows.GetInt64(1);
        }

        return (0, 0);
    }

    public Changes Read(ChangesAfter request)
    {
        long head = offsets.ReadStatus().Head;
        if (request.Offset < 0 || head - request.Offset is < 0 or > MaxRows)
        {
            return new Changes(head, IsComplete: false, [], []);
        }

        HashSet<string> ids = new(StringComparer.Ordinal);
        HashSet<string> tags = new(StringComparer.Ordinal);
        long room = Math.Min(request.MaxBytes, Limits.Message);
        using DbDataReader rows = sql.Read($"SELECT id, record FROM {AllEvents} WHERE ordering > ?", request.Offset);
        while (room >= 0 && rows.Read())
        {
            Add(ids, rows.GetString(0));
            Array.ForEach(Binary.Decode((byte[])rows[1], static record => record.ReadTexts()), tag => Add(tags, tag));
        }

        return room >= 0 ? new Changes(head, IsComplete: true, ids, tags) : new Changes(head, IsComplete: false, [], []);

        void Add(HashSet<string> names, string name) => room -= names.Add(name) ? Binary.Utf8.GetByteCount(name) + 2 : 0;
    }

    private static (StoredEvent? Item, int Size) EventOf(DbDataReader row)
    {
        StoredEvent stored = new(row.GetInt64(0), row.GetString(1), row.GetInt64(2), (byte[])row[3]);
        return (row.GetInt64(4) == 0 ? stored : null, stored.Size);
    }

    private static Page<T> Fill<T>(
        DbDataReader rows, int positionColumn, PageBounds bounds, long head, long last, Func<DbDataReader, (T? Item, int Size)> read)
        where T : struct
    {
        List<T> items = [];
        (long end, long position, long room) = (Math.Min(last, bounds.UpTo), bounds.After, bounds.MaxBytes);
        for (int count = 0; rows.Read(); count++)
        {
            (T? item, int size) = read(rows);
            if ((room -= size) < 0 && count > 0)
            {
                return new Page<T>(head, end, position, 0, items);
            }

            position = rows.GetInt64(positionColumn);
            if (item is { } present)
            {
                items.Add(present);
            }
        }

        return new Page<T>(head, end, Math.Max(end, position), 0, items);
    }
}
