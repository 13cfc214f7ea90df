using System.Data.Common;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Store;

/// <summary>The counter of the total order. It never gives out an offset twice, not even after a restore.</summary>
internal sealed class OffsetTable(Sql sql)
{
    // A restore raises the log index by at least twice as much. So may very many entries without events, which does no harm.
    private const long EpochDistance = 1 << 18;

    public bool HasGaps => sql.Number("SELECT 1 FROM gaps") is not null;

    public JournalStatus ReadStatus()
    {
        using DbDataReader row = sql.Read("SELECT max(floor, ifnull((SELECT max(ordering) FROM events), 0)), importing FROM journal");
        row.Read();
        return new JournalStatus(row.GetInt64(0), row.GetString(1));
    }

    /// <summary>After a restore, the log continues above all indexes of the lost history. The offsets follow it there.</summary>
    public void FollowEpoch(Step step, LogIndex index)
    {
        if (index.Value - step.Head > EpochDistance)
        {
            sql.Execute("INSERT INTO gaps VALUES (?, ?)", step.Head, index.Value);
            RaiseFloor(step, index.Value);
        }
    }

    public void RaiseFloor(Step step, long offset) => sql.Execute("UPDATE journal SET floor = ?", step.Head = Math.Max(step.Head, offset));

    public bool IsEmpty(Step step) =>
        step.Head == 0 && sql.Number("SELECT 1 FROM entities WHERE highest > 0 UNION ALL SELECT 1 FROM snapshots LIMIT 1") is null;

    public void MarkImport(Step step, Operation.MarkImport mark)
    {
        sql.Execute("UPDATE journal SET importing = ?", mark.Source);
        RaiseFloor(step, mark.Head);
    }

    /// <summary>The highest offset, for a reader that has seen the journal up to another one.</summary>
    /// <exception cref="CommandRejectedException">That offset is lost.</exception>
    public long HeadFor(long seen) =>
        sql.Number("SELECT below FROM gaps WHERE below < ?1 AND ?1 < above", seen) is { } below
            ? throw new CommandRejectedException(
                $"Offset {seen} belongs to a history that was lost in a restore or a forced recovery, so the reader may have seen events "
                + $"that no longer exist. Rebuild its projection, or continue after offset {below}, the last that has survived.")
            : ReadStatus().Head;
}
