using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Applies an operator's repairs. What they return is logged, so it has none of the data.</summary>
internal sealed class Repairs(Sql sql, OffsetTable offsets, BlobTable blobs, SnapshotTable snapshots)
{
    /// <exception cref="CommandRejectedException">It is refused.</exception>
    public string Apply(Step step, Repair repair, bool isImporting) => repair switch
    {
        Repair.RaiseHighest raise => isImporting ? Raise(step, raise) : throw new CommandRejectedException("No import is under way."),
        _ when isImporting => throw new CommandRejectedException(JournalStatus.ImportUnfinished),
        Repair.Upload upload => Upload(step, upload),
        Repair.OfEvent ofEvent => Apply(step, ofEvent),
        _ => Apply(step, (Repair.OfSnapshot)repair),
    };

    private static string Raise(Step step, Repair.RaiseHighest raise)
    {
        int raised = 0;
        foreach (StoredId id in raise.Ids)
        {
            if (step.Rows.Find(id.Id) is var entity && entity.Highest < id.Highest)
            {
                step.Rows.Change(entity);
                entity.Highest = id.Highest;
                raised++;
            }
        }

        return $"imported the highest numbers of {raised} persistence IDs";
    }

    // An ID must not add lines to the log.
    private static string Describe(string kind, long number, string id) =>
        $"{kind} {number} of '{string.Concat(id.Select(static c => char.IsControl(c) ? '\uFFFD' : c))}'";

    private static void RequireSeen(byte[]? hash, byte[] seen, string what)
    {
        if (hash is null || !hash.AsSpan().SequenceEqual(seen))
        {
            throw new CommandRejectedException($"Since the preview, {what} has been {(hash is null ? "deleted" : "changed")}.");
        }
    }

    private string Upload(Step step, Repair.Upload upload)
    {
        for (int at = 0; at < upload.Bytes.Length; at += Limits.Part)
        {
            ReadOnlyMemory<byte> part = upload.Bytes[at..Math.Min(at + Limits.Part, upload.Bytes.Length)];
            if (blobs.Put(step, new Operation.PutPart(upload.Blob, upload.FirstPart + (at / Limits.Part), part)).Kind != OutcomeKind.Done)
            {
                throw new CommandRejectedException("The upload is invalid.");
            }
        }

        return $"uploaded {upload.Bytes.Length} bytes for a replacement";
    }

    private string Apply(Step step, Repair.OfEvent repair)
    {
        string what = Describe("event", repair.SequenceNr, repair.Id);
        Entity entity = step.Rows.Find(repair.Id);
        StoredEvent? found = EventReader.EventsOf(sql, entity, Math.Max(repair.SequenceNr, 1) - 1, repair.SequenceNr)
            .Cast<StoredEvent?>().FirstOrDefault();
        RequireSeen(found is null ? null : Repair.HashOf(found.Value), repair.Seen, what);
        (long offset, EventRecord old) = (found!.Value.Offset, EventRecord.Decode(found.Value.Record));
        if (repair.Replacement is { } payload)
        {
            EventRecord record = old with { Payload = payload, AdapterManifest = repair.AdapterManifest };
            Exchange(step, old.Payload.Content, payload.Content, record.MeasureMetadata(), Limits.AtomicWrite);
            sql.Execute("UPDATE events SET record = ? WHERE ordering = ?", record.Encode(), offset);
            return $"replaced {what} at offset {offset}";
        }

        offsets.RaiseFloor(step, step.Head);
        sql.Execute("DELETE FROM events WHERE ordering = ?", offset);
        Array.ForEach(old.Tags, tag => sql.Execute("DELETE FROM tags WHERE tag = ? AND ordering = ?", tag, offset));
        blobs.Release(step, old.Payload.Content.Blob);
        CutOut(step, entity, repair.SequenceNr);
        return $"removed {what} at offset {offset}";
    }

    private string Apply(Step step, Repair.OfSnapshot repair)
    {
        (string id, long number) = (repair.Id, repair.SequenceNr);
        string what = Describe("snapshot", number, id);
        SnapshotRange range = new(id, number, number, long.MinValue, long.MaxValue);
        SnapshotRecord? old = snapshots.Read(range).FirstOrDefault();
        RequireSeen(old is null ? null : Repair.HashOf(old), repair.Seen, what);
        if (repair.Replacement is not { } payload)
        {
            snapshots.Delete(step, range);
            return $"removed {what}";
        }

        Exchange(step, old!.Payload.Content, payload.Content, Binary.Utf8.GetByteCount(payload.Manifest), Limits.Snapshot);
        sql.Execute(
            "UPDATE snapshots SET blob = ?, payload = ? WHERE id = ? AND sequence_nr = ?",
            payload.Content.Blob,
            Binary.Encode(payload.Write),
            id,
            number);
        return $"replaced {what}";
    }

    private void Exchange(Step step, Content old, Content content, int metadata, int maxBytes)
    {
        if (metadata > Limits.Metadata || content.Length > (content.IsBlob ? maxBytes : Limits.Inline))
        {
            throw new CommandRejectedException("The replacement exceeds a limit of the journal.");
        }

        if ((content.Blob, content.Length) == (old.Blob, old.Length))
        {
            return;
        }

        if (!blobs.IsComplete(step, content))
        {
            throw new CommandRejectedException("The upload of the replacement has expired, or was lost in a restore.");
        }

        blobs.Claim(content);
        blobs.Release(step, old.Blob);
    }

    /// <summary>Leaves a gap in the entity's runs, as a rejected write does. Recoveries do not take that for a deletion.</summary>
    private void CutOut(Step step, Entity entity, long number)
    {
        (long? upTo, List<Run> runs) = (null, RunList.Decode(entity.Recent.Bytes));
        using (DbDataReader row = sql.Read("SELECT up_to, list FROM runs WHERE entity = ? AND up_to >= ? ORDER BY 1", entity.Key, number))
        {
            (upTo, runs) = row.Read() ? (row.GetInt64(0), RunList.Decode((byte[])row[1])) : (upTo, runs);
        }

        int index = runs.FindIndex(run => run.Last >= number);
        Run?[] rest = [runs[index].Within(0, number - 1), runs[index].Within(number, long.MaxValue)];
        runs.RemoveAt(index);
        runs.InsertRange(index, rest.OfType<Run>());
        if (runs.Count > Run.MaxInList)
        {
            List<Run> older = runs[..(Run.MaxInList / 2)];
            sql.Execute("INSERT INTO runs VALUES (?, ?, ?)", entity.Key, older[^1].Last, RunList.Encode(older));
            runs.RemoveRange(0, older.Count);
        }

        if (upTo is null)
        {
            entity.Recent = RunList.Of(RunList.Encode(runs));
            step.Rows.Change(entity);
        }
        else
        {
            _ = runs.Count > 0
                ? sql.Execute("REPLACE INTO runs VALUES (?, ?, ?)", entity.Key, upTo, RunList.Encode(runs))
                : sql.Execute("DELETE FROM runs WHERE entity = ? AND up_to = ?", entity.Key, upTo);
        }
    }
}
