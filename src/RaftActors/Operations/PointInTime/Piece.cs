using RaftActors.Internal.Client.Published;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The entries of a stream after one index up to another, which are all in one run.</summary>
internal readonly record struct Piece(StoredRun Stored, long After, long Last)
{
    /// <summary>Covers all entries of the runs once. Of runs that overlap, the one with the most exact times is used.</summary>
    public static List<Piece> Cover(IEnumerable<StoredRun> runs)
    {
        List<Piece> pieces = [];
        foreach (IGrouping<int, StoredRun> alike in runs.GroupBy(InexactnessOf).OrderBy(static group => group.Key))
        {
            pieces = [.. pieces.Concat(Uncovered(alike, pieces)).OrderBy(static piece => piece.After)];
        }

        return pieces;

        static int InexactnessOf(StoredRun stored) => stored.Run.Slack switch { 0 => 0, < CommitMark.Unknown => 1, _ => 2 };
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

    private static IEnumerable<Piece> Uncovered(IEnumerable<StoredRun> runs, List<Piece> covered)
    {
        (long at, int next) = (0, 0);
        foreach (StoredRun stored in runs.OrderBy(static r => r.Run.After))
        {
            for (at = Math.Max(at, stored.Run.After); at < stored.Run.Last;)
            {
                if (next < covered.Count && covered[next].After <= at)
                {
                    at = Math.Max(at, covered[next++].Last);
                    continue;
                }

                long end = next < covered.Count ? Math.Min(stored.Run.Last, covered[next].After) : stored.Run.Last;
                yield return new Piece(stored, at, end);
                at = end;
            }
        }
    }
}
