using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>The entities that one command has changed and the events that it has appended, until they are written together.</summary>
internal sealed class PendingRows(Sql sql)
{
    private static readonly BulkInsert InsertEvents = new("INSERT INTO events", 4);
    private static readonly BulkInsert InsertTags = new("INSERT OR IGNORE INTO tags", 2);
    private static readonly BulkInsert InsertRuns = new("INSERT INTO runs", 3);
    private static readonly BulkInsert SaveEntities = new(
        "INSERT INTO entities",
        7,
        """
        ON CONFLICT (entity) DO UPDATE SET highest = excluded.highest, deleted_to = excluded.deleted_to, spent = excluded.spent,
            writers = excluded.writers, recent = excluded.recent
        """);

    private readonly OrderedDictionary<string, Entity> _entities = new(StringComparer.Ordinal);
    private readonly List<object> _events = [];
    private readonly List<object> _tags = [];
    private readonly List<object> _runs = [];
    private long? _lastKey;

    public Entity Find(string id) => _entities.TryGetValue(id, out Entity? changed) ? changed : Entity.Find(sql, id);

    /// <summary>The entity will be written as it is then. A new one gets its key now.</summary>
    public void Change(Entity entity)
    {
        if (_entities.TryAdd(entity.Id, entity) && entity.Key == 0)
        {
            _lastKey = entity.Key = (_lastKey ?? sql.Number("SELECT max(entity) FROM entities") ?? 0) + 1;
        }
    }

    /// <summary>Appends an event to a changed entity.</summary>
    public void Append(Entity entity, long offset, NumberedEvent numbered, string[] tags)
    {
        object ordering = offset;
        _events.AddRange(ordering, entity.Key, numbered.SequenceNr, numbered.Record);
        foreach (string tag in tags)
        {
            _tags.AddRange(tag, ordering);
        }

        List<Run> recent = entity.Recent;
        entity.Highest = numbered.SequenceNr;
        if (recent is [.., var run] && run.Last == numbered.SequenceNr - 1 && run.LastOffset == offset - 1)
        {
            recent[^1] = run with { Count = run.Count + 1 };
            return;
        }

        if (recent.Count == Run.MaxInList)
        {
            _runs.AddRange(entity.Key, recent[^1].Last, Run.Encode(recent));
            recent.Clear();
        }

        recent.Add(new Run(numbered.SequenceNr, offset, 1));
    }

    /// <summary>Once, after the last operation.</summary>
    public void Write()
    {
        List<object> entities = [];
        foreach (Entity e in _entities.Values)
        {
            entities.AddRange(e.Key, e.Id, e.Highest, e.DeletedTo, e.Spent, e.Writers, Run.Encode(e.Recent));
        }

        SaveEntities.Execute(sql, entities);
        InsertRuns.Execute(sql, _runs);
        InsertEvents.Execute(sql, _events);
        InsertTags.Execute(sql, _tags);
    }
}
