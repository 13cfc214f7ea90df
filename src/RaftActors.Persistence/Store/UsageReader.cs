using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Counts what persistence IDs hold. Writes wait meanwhile, so a page ends after a bounded number of rows.</summary>
internal sealed class UsageReader(Sql sql)
{
    private const int RowsInPage = 4000;

    // A statement costs about as much as this many rows.
    private const int Statement = 2;

    private int _budget;

    public UsagePage Read(Request.Usage request)
    {
        List<IdUsage> items = [];
        long room = Limits.Message - (3 * Limits.Id);
        _budget = RowsInPage;
        using DbDataReader ids = sql.Read(
            "SELECT id FROM entities WHERE id >= ?1 UNION SELECT id FROM snapshots WHERE id >= ?1 ORDER BY id", request.From);
        while (ids.Read() && ids.GetString(0) is var id && id.StartsWith(request.Prefix, StringComparison.Ordinal))
        {
            Request.Usage at = id == request.From ? request : Request.Usage.Of(request.Prefix, request.WithBytes) with { From = id };
            if (_budget <= 0 || room < Limits.Id)
            {
                return new(items, at);
            }

            Entity entity = Entity.Find(sql, id);
            IdUsage usage = new(new StoredId(id, entity.Highest, entity.DeletedTo), 0, 0, 0);
            _budget -= 2 * Statement;
            Request.Usage? next = CountEvents(entity, at, ref usage) ?? CountSnapshots(at with { AfterEvent = long.MaxValue }, ref usage);
            items.Add(usage);
            room -= usage.Stored.Size + 30;
            if (next is not null)
            {
                return new(items, next);
            }
        }

        return new(items, null);
    }

    private Request.Usage? CountEvents(Entity entity, Request.Usage at, ref IdUsage usage)
    {
        int runs = 0;
        foreach (Run run in entity.RunsWithin(sql, at.AfterEvent, long.MaxValue))
        {
            long count = run.Count;
            if (at.WithBytes)
            {
                using DbDataReader rows = sql.Read(EventReader.RecordsOfRun, run.Offset, run.LastOffset);
                for (count = 0; count < run.Count && (count == 0 || _budget > 0); count++)
                {
                    byte[] record = rows.Read() ? (byte[])rows[0] : throw EventReader.Missing(run);
                    usage = usage with { Bytes = usage.Bytes + Measure(EventRecord.Decode(record).Payload, record.Length) };
                }
            }

            usage = usage with { Events = usage.Events + count };
            _budget -= at.WithBytes || ++runs % Run.MaxInList == 0 ? Statement : 0;
            if (_budget <= 0)
            {
                return at with { AfterEvent = run.First + (count - 1) };
            }
        }

        return null;
    }

    private Request.Usage? CountSnapshots(Request.Usage at, ref IdUsage usage)
    {
        using DbDataReader rows = sql.Read(
            "SELECT sequence_nr, CASE WHEN ?3 THEN payload END FROM snapshots WHERE id = ?1 AND sequence_nr > ?2 ORDER BY sequence_nr",
            at.From,
            at.AfterSnapshot,
            at.WithBytes ? 1L : 0L);
        while (rows.Read())
        {
            long bytes = rows[1] is byte[] payload ? Measure(Binary.Decode(payload, Payload.Read), payload.Length) : 0;
            usage = usage with { Snapshots = usage.Snapshots + 1, Bytes = usage.Bytes + bytes };
            if (--_budget <= 0)
            {
                return at with { AfterSnapshot = rows.GetInt64(0) };
            }
        }

        return null;
    }

    private int Measure(Payload payload, int rowBytes)
    {
        _budget -= 1 + (rowBytes / 1024);
        return payload.Content.Length;
    }
}
