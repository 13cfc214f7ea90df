using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Answers the requests for events and persistence IDs. Writes wait meanwhile, so each reads a bounded number of rows.</summary>
internal sealed class EventReader(Sql sql, OffsetTable offsets)
{
    public const string RecordsOfRun = "SELECT record FROM events WHERE ordering BETWEEN ? AND ? ORDER BY ordering";

    private const int MaxRows = 2000;

    private const string EventColumns = "ordering, id, sequence_nr, record, sequence_nr <= deleted_to";
    private const string AllEvents = "events CROSS JOIN entities USING (entity)";
    private const string TaggedEvents = "tags CROSS JOIN events USING (ordering) CROSS JOIN entities USING (entity)";

    public static InvalidDataException Missing(Run run) =>
        new($"The journal lacks events between the offsets {run.Offset} and {run.LastOffset}. Another program has changed its file.");

    /// <summary>The entity's events with these numbers. Reads as the caller enumerates.</summary>
    public static IEnumerable<StoredEvent> EventsOf(Sql sql, Entity entity, long after, long upTo)
    {
        foreach (Run run in entity.RunsWithin(sql, after, upTo))
        {
            using DbDataReader rows = sql.Read(RecordsOfRun, run.Offset, run.LastOffset);
            for (long i = 0; i < run.Count; i++)
            {
                yield return new(run.Offset + i, "", run.First + i, rows.Read() ? (byte[])rows[0] : throw Missing(run));
            }
        }
    }

    public Page<StoredEvent> Read(Request.EventsOfId request)
    {
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        Entity entity = Entity.Find(sql, request.Id);
        IEnumerable<Row<StoredEvent>> rows =
            EventsOf(sql, entity, bounds.After, bounds.UpTo).Select(static e => new Row<StoredEvent>(e.SequenceNr, e, e.Size));
        return Fill(rows, bounds, head, entity.Highest) with { DeletedTo = entity.DeletedTo };
    }

    public Page<StoredEvent> Read(Request.EventsInOrder request)
    {
        const string Range = "ordering > ?1 AND ordering <= ?2 ORDER BY ordering";
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        using DbDataReader rows = request.Tag is { } tag
            ? sql.Read($"SELECT {EventColumns} FROM {TaggedEvents} WHERE tag = ?3 AND {Range}", bounds.After, bounds.UpTo, tag)
            : sql.Read($"SELECT {EventColumns} FROM {AllEvents} WHERE {Range}", bounds.After, bounds.UpTo);
        return Fill(Each(rows, EventOf), bounds, head, head);
    }

    public Page<StoredId> Read(Request.Ids request)
    {
        PageBounds bounds = request.Bounds;
        long head = offsets.HeadFor(bounds.Seen);
        long last = sql.Number("SELECT max(entity) FROM entities") ?? 0;
        using DbDataReader rows = sql.Read(
            "SELECT entity, id, highest, deleted_to FROM entities WHERE entity > ? AND entity <= ? ORDER BY entity",
            bounds.After,
            bounds.UpTo);
        return Fill(Each(rows, IdOf), bounds, head, last);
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
            return Changes.Unlisted(head);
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

        return room >= 0 ? new Changes(head, IsComplete: true, ids, tags) : Changes.Unlisted(head);

        void Add(HashSet<string> names, string name) => room -= names.Add(name) ? Binary.Utf8.GetByteCount(name) + 2 : 0;
    }

    private static Row<StoredEvent> EventOf(DbDataReader row)
    {
        StoredEvent stored = new(row.GetInt64(0), row.GetString(1), row.GetInt64(2), (byte[])row[3]);
        return new(stored.Offset, row.GetInt64(4) == 0 ? stored : null, stored.Size);
    }

    private static Row<StoredId> IdOf(DbDataReader row)
    {
        StoredId id = new(row.GetString(1), row.GetInt64(2), row.GetInt64(3));
        return new(row.GetInt64(0), id, id.Size);
    }

    private static IEnumerable<T> Each<T>(DbDataReader rows, Func<DbDataReader, T> read)
    {
        while (rows.Read())
        {
            yield return read(rows);
        }
    }

    private static Page<T> Fill<T>(IEnumerable<Row<T>> rows, PageBounds bounds, long head, long last)
        where T : struct
    {
        List<T> items = [];
        (long end, long position, long room) = (Math.Min(last, bounds.UpTo), bounds.After, bounds.MaxBytes);
        foreach (Row<T> row in rows)
        {
            if (row.Size > room && position != bounds.After)
            {
                return new Page<T>(head, end, position, 0, items);
            }

            (position, room) = (row.Position, room - row.Size);
            if (row.Item is { } present)
            {
                items.Add(present);
            }
        }

        return new Page<T>(head, end, Math.Max(end, position), 0, items);
    }

    /// <summary>The item is null if it is deleted.</summary>
    private readonly record struct Row<T>(long Position, T? Item, int Size)
        where T : struct;
}
