using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Appends and deletes events.</summary>
internal sealed class EventTable(Sql sql, OffsetTable offsets, BlobTable blobs, SnapshotTable snapshots)
{
    public bool HasDeletedRows => sql.Number("SELECT 1 FROM deleting") is not null;

    public Outcome Write(Step step, Operation.Write write)
    {
        Entity entity = step.Rows.Find(write.Id);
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
        EventLinks[] links = Array.ConvertAll(events, static e => EventLinks.Decode(e.Record));
        if (!AreAscending(write, events))
        {
            return new(OutcomeKind.Invalid);
        }

        foreach (EventLinks one in links)
        {
            if (!blobs.IsComplete(step, one.Blob))
            {
                return new(OutcomeKind.BlobMissing);
            }
        }

        step.Rows.Change(entity);
        entity.NoteWriter(write.Writer);
        entity.Spent = events is [.., var last] && last.SequenceNr == write.Last ? entity.Spent : write.Last;
        for (int i = 0; i < events.Length; i++)
        {
            Append(step, entity, step.Head + 1, events[i], links[i]);
        }

        blobs.Release(step, write.Events.Blob);
        return default;
    }

    public Outcome Import(Step step, StoredEvent imported)
    {
        Entity entity = step.Rows.Find(imported.Id);
        EventLinks links = EventLinks.Decode(imported.Record);
        if (imported.Offset <= step.Head || imported.SequenceNr <= entity.Highest)
        {
            return new(OutcomeKind.StaleWriter, entity.Highest);
        }

        if (!blobs.IsComplete(step, links.Blob))
        {
            return new(OutcomeKind.BlobMissing);
        }

        step.Rows.Change(entity);
        Append(step, entity, imported.Offset, new(imported.SequenceNr, imported.Record), links);
        return default;
    }

    /// <summary>The events are gone at once for every reader. <see cref="Sweep"/> frees their space.</summary>
    public Outcome Delete(Step step, string id, long to, bool mayRaiseHighest)
    {
        Entity entity = step.Rows.Find(id);
        to = mayRaiseHighest ? to : Math.Min(to, entity.Highest);
        if (to > entity.DeletedTo)
        {
            step.Rows.Change(entity);
            (entity.DeletedTo, entity.Highest) = (to, Math.Max(to, entity.Highest));
            sql.Execute("INSERT OR IGNORE INTO deleting VALUES (?)", entity.Key);
            offsets.RaiseFloor(step, step.Head);
            step.NeedsSweep = true;
        }

        return default;
    }

    /// <summary>After the step's rows are written.</summary>
    public void Sweep(Step step)
    {
        while (step.MayDelete && sql.Number("SELECT min(entity) FROM deleting") is { } entity)
        {
            (long deletedTo, long? upTo, List<Run> runs) = OldestRunsOf(entity);
            while (step.MayDelete && runs is [var oldest, ..] && oldest.Within(0, deletedTo) is { } deleted)
            {
                runs.RemoveAt(0);
                if (oldest.Within(Remove(step, deleted), long.MaxValue) is { } rest)
                {
                    runs.Insert(0, rest);
                }
            }

            _ = upTo is null ? sql.Execute("UPDATE entities SET recent = ? WHERE entity = ?", RunList.Encode(runs), entity)
                : runs.Count > 0 ? sql.Execute("REPLACE INTO runs VALUES (?, ?, ?)", entity, upTo, RunList.Encode(runs))
                : sql.Execute("DELETE FROM runs WHERE entity = ? AND up_to = ?", entity, upTo);
            if (runs is [var next, ..] ? next.First > deletedTo : upTo is null)
            {
                sql.Execute("DELETE FROM deleting WHERE entity = ?", entity);
            }

            step.CountDeletion(2, 0);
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

    private void Append(Step step, Entity entity, long offset, NumberedEvent numbered, EventLinks links)
    {
        step.Rows.Append(entity, step.Head = offset, numbered, links.Tags);
        blobs.Claim(links.Blob);
    }

    /// <summary>The first row of the entity in <c>runs</c>, or else its recent runs.</summary>
    private (long DeletedTo, long? UpTo, List<Run> Runs) OldestRunsOf(long entity)
    {
        using DbDataReader row = sql.Read(
            """
            SELECT deleted_to, up_to, ifnull(list, recent) FROM entities
            LEFT JOIN runs ON runs.entity = ?1 AND up_to = (SELECT min(up_to) FROM runs WHERE entity = ?1) WHERE entities.entity = ?1
            """,
            entity);
        row.Read();
        return ((long)row[0], row[1] as long?, RunList.Decode((byte[])row[2]));
    }

    /// <summary>Removes as many events as the step allows, at least one. Returns the number of the last.</summary>
    private long Remove(Step step, Run run)
    {
        long count = 0;
        using (DbDataReader rows = sql.Read(EventReader.RecordsOfRun, run.Offset, run.LastOffset))
        {
            for (; step.MayDelete && rows.Read(); count++)
            {
                EventRecord record = EventRecord.Decode((byte[])rows[0]);
                foreach (string tag in record.Tags)
                {
                    sql.Execute("DELETE FROM tags WHERE tag = ? AND ordering = ?", tag, run.Offset + count);
                }

                blobs.Release(step, record.Payload.Content.Blob);
                step.CountDeletion(1 + record.Tags.Length, record.Payload.Content.Inline.Count);
            }
        }

        sql.Execute("DELETE FROM events WHERE ordering >= ? AND ordering < ?", run.Offset, run.Offset + count);
        return count > 0 ? run.First + (count - 1) : throw EventReader.Missing(run);
    }
}
