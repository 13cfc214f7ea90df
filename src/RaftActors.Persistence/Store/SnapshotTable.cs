using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>The snapshots of persistent actors.</summary>
internal sealed class SnapshotTable(Sql sql, BlobTable blobs)
{
    private const string Columns = "id, sequence_nr, timestamp, payload";
    private const string InRange = "FROM snapshots WHERE id = ? AND sequence_nr BETWEEN ? AND ? AND timestamp BETWEEN ? AND ?";

    public long HighestOf(string id) => sql.Number("SELECT max(sequence_nr) FROM snapshots WHERE id = ?", id) ?? 0;

    public Outcome Save(Step step, SnapshotRecord snapshot)
    {
        Content content = snapshot.Payload.Content;
        if (!blobs.IsComplete(step, content))
        {
            return new(OutcomeKind.BlobMissing);
        }

        Delete(step, snapshot.Id, snapshot.SequenceNr);
        sql.Execute(
            "INSERT INTO snapshots VALUES (?, ?, ?, ?, ?)",
            snapshot.Id,
            snapshot.SequenceNr,
            snapshot.Timestamp,
            content.Blob,
            Binary.Encode(snapshot.Payload.Write));
        blobs.Claim(content);
        return default;
    }

    /// <summary>The oldest go first, so a deletion that is interrupted never makes an older snapshot the latest.</summary>
    public Outcome Delete(Step step, SnapshotRange range)
    {
        List<long> numbers = [];
        bool hasMore;
        using (DbDataReader rows = Select($"SELECT sequence_nr, length(payload) {InRange} ORDER BY sequence_nr", range))
        {
            while ((hasMore = rows.Read()) && step.MayDelete)
            {
                numbers.Add(rows.GetInt64(0));
                step.CountDeletion(1, rows.GetInt64(1));
            }
        }

        numbers.ForEach(number => Delete(step, range.Id, number));
        return new(hasMore ? OutcomeKind.Unfinished : OutcomeKind.Done);
    }

    public SnapshotRecord[] Read(SnapshotRange range)
    {
        using DbDataReader rows = Select($"SELECT {Columns} {InRange} ORDER BY sequence_nr DESC", range);
        return rows.Read() ? [RecordOf(rows)] : [];
    }

    public List<SnapshotRecord> Read(Request.NextSnapshots request)
    {
        List<SnapshotRecord> next = [];
        long room = Math.Min(request.MaxBytes, Limits.Message);
        using DbDataReader rows = sql.Read(
            $"SELECT {Columns}, octet_length(id) + length(payload) + 24 FROM snapshots WHERE (id, sequence_nr) > (?, ?) ORDER BY 1, 2",
            request.AfterId,
            request.AfterSequenceNr);
        while (rows.Read() && ((room -= rows.GetInt64(4)) >= 0 || next.Count == 0))
        {
            next.Add(RecordOf(rows));
        }

        return next;
    }

    private static SnapshotRecord RecordOf(DbDataReader row) =>
        new(row.GetString(0), row.GetInt64(1), row.GetInt64(2), Binary.Decode((byte[])row[3], Payload.Read));

    private DbDataReader Select(string text, SnapshotRange range) =>
        sql.Read(text, range.Id, range.MinSequenceNr, range.MaxSequenceNr, range.MinTimestamp, range.MaxTimestamp);

    private void Delete(Step step, string id, long sequenceNr) =>
        blobs.Release(step, sql.Number("DELETE FROM snapshots WHERE id = ? AND sequence_nr = ? RETURNING blob", id, sequenceNr) ?? 0);
}
