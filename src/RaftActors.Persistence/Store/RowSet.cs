using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Changed entities and appended events that are not in their tables yet.</summary>
internal sealed class RowSet
{
    // About what a row takes beside its record.
    private const int RowBytes = 64;

    // With OR FAIL, SQLite keeps no copies of pages to undo a failed statement. The command's savepoint does that, or the store fails.
    private static readonly BulkInsert InsertEvents = new("INSERT OR FAIL INTO events", 4);
    private static readonly BulkInsert InsertTags = new("INSERT OR IGNORE INTO tags", 2);
    private static readonly BulkInsert InsertRuns = new("INSERT OR FAIL INTO runs", 3);
    private static readonly BulkInsert SaveEntities = new(
        "INSERT INTO entities",
        7,
        """
        ON CONFLICT (entity) DO UPDATE SET highest = excluded.highest, deleted_to = excluded.deleted_to, spent = excluded.spent,
            writers = excluded.writers, recent = excluded.recent
        """);

    private readonly Dictionary<string, Entity> _entities = new(StringComparer.Ordinal);
    private readonly List<object> _events = [];
    private readonly List<object> _tags = [];
    private readonly List<object> _runs = [];

    public bool IsEmpty => _entities.Count == 0;

    public long Bytes { get; private set; }

    /// <summary>Of its last event; 0 if it has none.</summary>
    public long LastOffset { get; private set; }

    /// <summary>Of its last new entity; 0 if it has none.</summary>
    public long LastKey { get; set; }

    public Entity? Find(string id) => _entities.GetValueOrDefault(id);

    public Dictionary<string, Entity> CopyEntities() => new(_entities, StringComparer.Ordinal);

    public void Add(Entity entity) => Bytes += _entities.TryAdd(entity.Id, entity) ? RowBytes + entity.Id.Length : 0;

    /// <summary>Appends an event to one of its entities.</summary>
    public void Append(Entity entity, long offset, NumberedEvent numbered, string[] tags)
    {
        object ordering = LastOffset = offset;
        _events.AddRange(ordering, entity.Key, numbered.SequenceNr, numbered.Record);
        foreach (string tag in tags)
        {
            _tags.AddRange(tag, ordering);
        }

        Bytes += numbered.Record.Length + (RowBytes * (1 + tags.Length));
        entity.Highest = numbered.SequenceNr;
        RunList recent = entity.Recent;
        if (recent is { Count: > 0, Last: var run } && run.Last == numbered.SequenceNr - 1 && run.LastOffset == offset - 1)
        {
            entity.Recent = recent.Extend();
            return;
        }

        if (recent.Count == Run.MaxInList)
        {
            _runs.AddRange(entity.Key, recent.Last.Last, recent.Bytes);
            recent = default;
        }

        entity.Recent = recent.Add(new Run(numbered.SequenceNr, offset, 1));
    }

    public void Add(RowSet later)
    {
        foreach (Entity entity in later._entities.Values)
        {
            _entities[entity.Id] = entity;
        }

        _events.AddRange(later._events);
        _tags.AddRange(later._tags);
        _runs.AddRange(later._runs);
        (Bytes, LastOffset, LastKey) = (Bytes + later.Bytes, Math.Max(LastOffset, later.LastOffset), Math.Max(LastKey, later.LastKey));
    }

    public void Write(Sql sql)
    {
        List<object> entities = new(7 * _entities.Count);
        foreach (Entity e in _entities.Values)
        {
            entities.AddRange(e.Key, e.Id, e.Highest, e.DeletedTo, e.Spent, e.Writers, e.Recent.Bytes);
        }

        SaveEntities.Execute(sql, entities);
        InsertRuns.Execute(sql, _runs);
        InsertEvents.Execute(sql, _events);
        InsertTags.Execute(sql, _tags);
    }

    public void Clear()
    {
        _entities.Clear();
        _events.Clear();
        _tags.Clear();
        _runs.Clear();
        (Bytes, LastOffset, LastKey) = (0, 0, 0);
    }
}
