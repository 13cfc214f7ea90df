using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The entries of a stream after one index up to another, which are all in one run.</summary>
internal readonly record struct Piece(StoredRun Stored, long After, long Last)
{
    /// <summary>Covers all entries of the runs once. Of runs that overlap, the one with the most exact times is used.</summary>
    public static List<Piece> Cover(IEnumerable<StoredRun> runs)
    {
        StoredRun[] sorted = [.. runs.OrderBy(static stored => stored.Run.After)];
        List<StoredRun> open = [];
        List<Piece> pieces = [];
        for ((long at, int next) = (0, 0); next < sorted.Length || open.Count > 0;)
        {
            for (; next < sorted.Length && sorted[next].Run.After <= at; next++)
            {
                open.Add(sorted[next]);
            }

            long nextBegins = next < sorted.Length ? sorted[next].Run.After : long.MaxValue;
            open.RemoveAll(stored => stored.Run.Last <= at);
            if (open.Count == 0)
            {
                at = nextBegins;
            }
            else
            {
                StoredRun best = MostExactOf(open);
                long end = Math.Min(best.Run.Last, nextBegins);
                if (pieces is [.., var last] && ReferenceEquals(last.Stored, best))
                {
                    pieces[^1] = last with { Last = end };
                }
                else
                {
                    pieces.Add(new Piece(best, at, end));
                }

                at = end;
            }
        }

        return pieces;
    }

    /// <summary>The marks of these entries.</summary>
    public IEnumerable<CommitMark> Select(List<CommitMark> marks)
    {
        (long after, long last) = (After, Last);
        foreach (CommitMark mark in marks.Where(mark => mark.Index > after))
        {
            yield return mark with { Index = Math.Min(mark.Index, last) };
            if (mark.Index >= last)
            {
                yield break;
            }
        }
    }

    /// <summary>The batches of these entries. One that ends within a gap of the log ends before that gap.</summary>
    public IEnumerable<EntryBatch> Select(List<EntryBatch> batches)
    {
        (LogIndex first, LogIndex last) = (new(After + 1), new(Last));
        return batches.Where(batch => batch.LastIndex >= first && batch.FirstEntryIndex <= last)
            .Select(batch => batch.Slice(LogIndex.Max(first, batch.FirstIndex), LogIndex.Min(last, batch.LastIndex)));
    }

    /// <summary>Chooses among runs that all have the next entry.</summary>
    private static StoredRun MostExactOf(List<StoredRun> runs)
    {
        long committedBy = runs.Min(static stored => stored.Run.LastTime);

        // A member that has caught up late has only late times, so of two that are alike the earlier one is better.
        return runs.MinBy(stored => (InexactnessOf(stored.Run), stored.Run.LastTime))!;

        // A follower that was frozen does not know how late it is. Its slack counts only if no other run disproves it.
        int InexactnessOf(StreamRow.Run run) => run.Slack switch
        {
            0 => 0,
            < CommitMark.Unknown when run.FirstTime - run.Slack <= committedBy => 1,
            _ => 2,
        };
    }
}
