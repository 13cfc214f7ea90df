using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>Large values, in parts. A blob is loose while it is uploaded, then claimed by an event or snapshot, then released.</summary>
internal sealed class BlobTable(Sql sql)
{
    // Since its latest part. The writer of an older one has crashed or given up.
    private const long UploadTicks = TimeSpan.TicksPerHour;

    /// <summary>When the next blob can be swept, in ticks.</summary>
    public long? NextExpiry => sql.Number("SELECT min(expires) FROM loose_blobs");

    public Outcome Put(Step step, Operation.PutPart part)
    {
        if (part.Blob == 0 || part.Bytes.Length > Limits.Part)
        {
            return new(OutcomeKind.Invalid);
        }

        // A repeated part must not make a claimed blob loose again.
        if (sql.Execute("INSERT OR IGNORE INTO parts VALUES (?, ?, ?)", part.Blob, part.Number, part.Bytes) > 0)
        {
            Loosen(step, part.Blob, step.Now + UploadTicks);
        }

        return default;
    }

    /// <summary>True for inline content, and for a blob that can be claimed.</summary>
    public bool IsComplete(Step step, Content content) =>
        !content.IsBlob
        || (sql.Number("SELECT expires FROM loose_blobs WHERE blob = ?", content.Blob) > step.Now
            && sql.Number("SELECT count(*) FROM parts WHERE blob = ?", content.Blob) == content.Parts);

    public void Claim(Content content)
    {
        if (content.IsBlob)
        {
            sql.Execute("DELETE FROM loose_blobs WHERE blob = ?", content.Blob);
        }
    }

    public void Release(Step step, long blob)
    {
        if (blob != 0)
        {
            Loosen(step, blob, expires: 0);
        }
    }

    public byte[] Read(long blob, long first, long count)
    {
        using MemoryStream bytes = new();
        using DbDataReader rows = sql.Read("SELECT number, bytes FROM parts WHERE blob = ? AND number >= ? ORDER BY number", blob, first);
        for (long taken = 0; taken < count && rows.Read() && rows.GetInt64(0) == first + taken; taken++)
        {
            bytes.Write((byte[])rows[1]);
        }

        return bytes.ToArray();
    }

    public void Sweep(Step step)
    {
        while (step.MayDelete && sql.Number("SELECT blob FROM loose_blobs WHERE expires <= ? ORDER BY expires, blob", step.Now) is { } blob)
        {
            int parts = sql.Execute(
                "DELETE FROM parts WHERE blob = ?1 AND number IN (SELECT number FROM parts WHERE blob = ?1 ORDER BY number LIMIT 16)",
                blob);
            step.CountDeletion(parts > 0 ? parts : sql.Execute("DELETE FROM loose_blobs WHERE blob = ?", blob), parts * Limits.Part);
        }
    }

    private void Loosen(Step step, long blob, long expires)
    {
        sql.Execute("REPLACE INTO loose_blobs VALUES (?, ?)", blob, expires);
        step.NeedsSweep = true;
    }
}
