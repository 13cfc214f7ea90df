using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Appends and deletes events.</summary>
internal sealed class EventTable(Sql sql, OffsetTable offsets, BlobTable blobs, SnapshotTable snapshots)
{
    public bool HasDeletedRows => sql.Number("SELECT 1 FROM deleting") is not null;

    public Outcome Write(Step step, Operation.Write write)
    {
        Entity entity = Entity.Find(sql, write.Id);
        if (write.First <= entity.Highest || entity.HasSuperseded(write.Writer))
        {
            return new(OutcomeKind.StaleWriter, entity.Highest);
        }

        // Gaps are legal. But an actor leaves them only by rejections and snapshots, unless it has outlived a restore.
        if (write.First - 1 > Math.Max(entity.Highest, entity.Spent) && offsets.HasGaps && write.First - 1 > snapshots.HighestOf(write.Id))
        {
            return new(OutcomeKind.LostHistory, entity.Highest);
        }

        if (write.Events.Length > 2 * Limits.AtomicWrite || !blobs.IsComplete(step, write.Events))
        {
            return new(OutcomeKind.BlobMissing);
        }

        Content list = write.Events;
        NumberedEvent[] events = NumberedEvent.Decode(list.IsBlob ? blobs.Read(list.Blob, 0, list.Parts) : list.Inline);
        EventRecord[] records = Array.ConvertAll(events, static e => EventRecord.Decode(e.Record));
        if (!AreAscending(write, events))
        {
            return new(OutcomeKind.Invalid);
        }

        if (!Array.TrueForAll(records, record => blobs.IsComplete(step, record.Payload.Content)))
        {
            return new(OutcomeKind.BlobMissing);
        }

        bool endsRejected = events is not [.., var last] || last.SequenceNr < write.Last;
        long key = Save(write.Id, entity, entity with
        {
            Writers = entity.WritersAfter(write.Writer),
            Spent = endsRejected ? write.Last : entity.Spent,
        });
        for (int i = 0; i < events.Length; i++)
        {
            Insert(++step.Head, key, events[i], records[i]);
        }

        blobs.Release(step, write.Events.Blob);
        return default;
    }

    public Outcome Import(Step step, StoredEvent imported)
    {
        Entity entity = Entity.Find(sql, imported.Id);
        EventRecord record = EventRecord.Decode(imported.Record);
        if (imported.Offset <= step.Head || imported.SequenceNr <= entity.Highest)
        {
            return new(OutcomeKind.StaleWriter, entity.Highest);
        }

        if (!blobs.IsComplete(step, record.Payload.Content))
        {
            return new(OutcomeKind.BlobMissing);
        }

        Insert(step.Head = imported.Offset, Save(imported.Id, entity, entity), new(imported.SequenceNr, imported.Record), record);
        return default;
    }

    /// <summary>The events are gone at once for every reader. <see cref="Sweep"/> frees their space.</summary>
    public Outcome Delete(Step step, string id, long to, bool mayRaiseHighest)
    {
        Entity entity = Entity.Find(sql, id);
        to = mayRaiseHighest ? to : Math.Min(to, entity.Highest);
        if (to > entity.DeletedTo)
        {
            sql.Execute("INSERT OR IGNORE INTO deleting VALUES (?)", Save(id, entity, entity with { DeletedTo = to }));
            offsets.RaiseFloor(step, step.Head);
            step.NeedsSweep = true;
        }

        return default;
    }

    public void Sweep(Step step)
    {
        while (step.MayDelete && sql.Number("SELECT min(entity) FROM deleting") is { } entity)
        {
            foreach ((long ordering, EventRecord record) in TakeDeleted(step, entity))
            {
                foreach (string tag in record.Tags)
                {
                    sql.Execute("DELETE FROM tags WHERE tag = ? AND ordering = ?", tag, ordering);
                }

                sql.Execute("DELETE FROM events WHERE ordering = ?", ordering);
                blobs.Release(step, record.Payload.Content.Blob);
            }

            if (step.MayDelete)
            {
                step.CountDeletion(sql.Execute("DELETE FROM deleting WHERE entity = ?", entity), 0);
            }
        }
    }

    private static bool AreAscending(Operation.Write write, NumberedEvent[] events)
    {
        long previous = write.First - 1;
        foreach (NumberedEvent next in events)
        {
            if (next.SequenceNr <= previous)
            {
                return false;
            }

            previous = next.SequenceNr;
        }

        return previous <= write.Last;
    }

    private List<(long Ordering, EventRecord Record)> TakeDeleted(Step step, long entity)
    {
        List<(long, EventRecord)> deleted = [];
        using DbDataReader rows = sql.Read(
            """
            SELECT ordering, record FROM events
            WHERE entity = ?1 AND sequence_nr <= (SELECT deleted_to FROM entities WHERE entity = ?1) ORDER BY sequence_nr
            """,
            entity);
        while (step.MayDelete && rows.Read())
        {
            EventRecord record = EventRecord.Decode((byte[])rows[1]);
            deleted.Add((rows.GetInt64(0), record));
            step.CountDeletion(1 + record.Tags.Length, record.Payload.Content.Inline.Length);
        }

        return deleted;
    }

    /// <summary>Returns the entity's key.</summary>
    private long Save(string id, Entity before, Entity after)
    {
        if (before.Key == 0)
        {
            return sql.Number(
                "INSERT INTO entities VALUES (NULL, ?, ?, ?, ?) RETURNING entity", id, after.DeletedTo, after.Spent, after.Writers)!.Value;
        }

        if (after != before)
        {
            sql.Execute(
                "UPDATE entities SET deleted_to = ?, spent = ?, writers = ? WHERE entity = ?",
                after.DeletedTo,
                after.Spent,
                after.Writers,
                before.Key);
        }

        return before.Key;
    }

    private void Insert(long ordering, long entity, NumberedEvent numbered, EventRecord record)
    {
        sql.Execute("INSERT INTO events VALUES (?, ?, ?, ?)", ordering, entity, numbered.SequenceNr, numbered.Record);
        foreach (string tag in record.Tags)
        {
            sql.Execute("INSERT OR IGNORE INTO tags VALUES (?, ?)", tag, ordering);
        }

        blobs.Claim(record.Payload.Content);
    }
}
