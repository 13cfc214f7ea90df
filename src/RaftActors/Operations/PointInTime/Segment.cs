using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// A range of a stream's log that the backup folder holds without a hole, with the whole backups that end within it. It can be restored
/// from its first whole backup on, or from the start if it begins with the log. Times are Unix milliseconds.
/// </summary>
internal sealed class Segment(long after)
{
    /// <summary>The index before the segment's first entry.</summary>
    public long After => after;

    /// <summary>The index of the segment's last entry. It equals <see cref="After"/> if the segment has only a whole backup.</summary>
    public long Last => Slices is [.., var last] ? last.Last : after;

    /// <summary>Where the segment's entries are stored, in the order of the log.</summary>
    public List<RunSlice> Slices { get; } = [];

    /// <summary>The whole backups whose last entry is within the segment, in the order of their indexes.</summary>
    public List<WholeFile> Wholes { get; } = [];

    /// <summary>
    /// The lowest index that the segment can restore: that of its first whole backup, or 0 if it begins with the log, because the empty
    /// state needs no backup. Null if it has neither.
    /// </summary>
    public long? FirstRestorableIndex => after == 0 ? 0 : Wholes.FirstOrDefault()?.Index;

    /// <summary>
    /// The first moment that can be restored: the first commit if the segment begins with the log, or else the time of its earliest whole
    /// backup. Valid only if it has a <see cref="FirstRestorableIndex"/>.
    /// </summary>
    public long From => after == 0 ? Slices[0].Stored.Run.FirstTime : Wholes.Min(static whole => whole.Time);

    /// <summary>
    /// The time in Unix milliseconds up to which the nodes' log files confirm that nothing was committed after the segment's last entry; 0
    /// if none does. An idle stream can be restored up to then, although its last entry is older.
    /// </summary>
    public long Confirmed { get; set; }

    /// <summary>
    /// The last moment that this range of saved entries can restore, in Unix milliseconds. <see cref="Timeline"/> sets it from the last
    /// commit, and from how long the nodes' log files show that nothing followed.
    /// </summary>
    public long Until { get; set; }

    /// <summary>
    /// Finds where a restore to a moment cuts the log: at the last entry that was committed up to then, but not before the first whole
    /// backup.
    /// </summary>
    /// <param name="moment">In Unix milliseconds; not before <see cref="From"/>.</param>
    /// <param name="confirmed">Gives the time up to which rows confirm that nothing was committed after an index.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <returns>The index of that entry, and the time up to which the cut is certain to have every committed entry.</returns>
    public async Task<(long Index, long CompleteUntil)> FindCutAsync(
        long moment, Func<long, long> confirmed, CancellationToken cancellation)
    {
        int first = FirstSliceToSearch(moment);
        long index = first < Slices.Count ? Slices[first].After : after;
        long completeUntil = 0;
        foreach (RunSlice slice in Slices.Skip(first))
        {
            (List<CommitMark> marks, _) = await slice.Stored.ReadAsync(cancellation).ConfigureAwait(false);
            foreach (CommitMark mark in slice.SliceMarks(marks))
            {
                // Later entries were not committed before these.
                completeUntil = Math.Max(completeUntil, mark.After);
                if (mark.Time > moment && mark.Index > FirstRestorableIndex)
                {
                    completeUntil = Math.Max(completeUntil, confirmed(index));
                    return (Math.Max(index, FirstRestorableIndex!.Value), Math.Min(moment, completeUntil));
                }

                index = mark.Index;
            }
        }

        completeUntil = Math.Max(completeUntil, Confirmed);
        return (Last, Math.Min(moment, completeUntil));
    }

    /// <summary>
    /// Finds the position in <see cref="Slices"/> from which the search for a moment reads: normally the last slice that begins before it.
    /// If a node's date was wrong, the times do not ascend, so it chooses the position with the fewest slices on the wrong side.
    /// </summary>
    private int FirstSliceToSearch(long moment)
    {
        // The score of a position: the slices up to it that begin before the moment, less those that are known to begin after it.
        int score = 0;
        int bestScore = 0;
        int bestPosition = 0;
        foreach ((int position, RunSlice slice) in Slices.Index())
        {
            StreamRow.Run run = slice.Stored.Run;
            long beginsBy = slice.After == run.After ? run.FirstTime : run.LastTime;
            if (beginsBy <= moment)
            {
                score++;
            }
            else if (run.FirstTime > moment && run.Slack != CommitMark.Unknown)
            {
                score--;
            }

            if (score > bestScore)
            {
                bestScore = score;
                bestPosition = position;
            }
        }

        return bestPosition;
    }
}
