using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// A part of a run, which is a block of one stream's consecutive entries in a backup log file: the entries after index <c>After</c>, up to
/// and including <c>Last</c>. The runs that different nodes have saved may overlap, so a restore uses only a slice of some.
/// </summary>
internal readonly record struct RunSlice(StoredRun Stored, long After, long Last)
{
    /// <summary>
    /// Chooses parts of these runs (blocks of consecutive entries that the nodes have saved) so that each entry is in exactly one, in the
    /// order of the log. Where runs overlap, the one with the most exact commit times is used.
    /// </summary>
    public static List<RunSlice> Cover(IEnumerable<StoredRun> runs)
    {
        Queue<StoredRun> ahead = new(runs.OrderBy(static stored => stored.Run.After));
        List<StoredRun> candidates = [];
        List<RunSlice> slices = [];
        long covered = 0;
        while (ahead.Count > 0 || candidates.Count > 0)
        {
            // The candidates are the runs that hold the entry after the covered index.
            while (ahead.Count > 0 && ahead.Peek().Run.After <= covered)
            {
                candidates.Add(ahead.Dequeue());
            }

            candidates.RemoveAll(stored => stored.Run.Last <= covered);
            long nextRunAfter = ahead.Count > 0 ? ahead.Peek().Run.After : long.MaxValue;
            if (candidates.Count == 0)
            {
                covered = nextRunAfter;
                continue;
            }

            StoredRun best = MostExactOf(candidates);
            long end = Math.Min(best.Run.Last, nextRunAfter);
            if (slices is [.., var last] && ReferenceEquals(last.Stored, best))
            {
                slices[^1] = last with { Last = end };
            }
            else
            {
                slices.Add(new RunSlice(best, covered, end));
            }

            covered = end;
        }

        return slices;
    }

    /// <summary>
    /// Takes the marks that say when the entries of the whole stored run were committed, and returns those for this slice's entries. The
    /// last mark's index is lowered to the slice's end.
    /// </summary>
    public IEnumerable<CommitMark> SliceMarks(List<CommitMark> marks)
    {
        long after = After;
        long last = Last;
        foreach (CommitMark mark in marks.Where(mark => mark.Index > after))
        {
            yield return mark with { Index = Math.Min(mark.Index, last) };
            if (mark.Index >= last)
            {
                yield break;
            }
        }
    }

    /// <summary>
    /// Takes the batches of the whole stored run, and returns only this slice's entries. If the slice ends among indexes that the log has
    /// jumped over, as after a restore, the result ends before that jump.
    /// </summary>
    public IEnumerable<EntryBatch> SliceBatches(List<EntryBatch> batches)
    {
        LogIndex first = new(After + 1);
        LogIndex last = new(Last);
        return batches.Where(batch => batch.LastIndex >= first && batch.FirstEntryIndex <= last)
            .Select(batch => batch.Slice(LogIndex.Max(first, batch.FirstIndex), LogIndex.Min(last, batch.LastIndex)));
    }

    /// <summary>
    /// Chooses, among runs that all hold the next entry, the one whose commit times are most exact: a leader's, else that of a follower
    /// with a known and plausible delay, else any.
    /// </summary>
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
