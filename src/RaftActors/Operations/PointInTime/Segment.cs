using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Consecutive entries of a stream, and the states that can be restored from them.</summary>
internal sealed class Segment(long after)
{
    /// <summary>The index before its first entry.</summary>
    public long After => after;

    public long Last => Pieces is [.., var last] ? last.Last : after;

    public List<Piece> Pieces { get; } = [];

    /// <summary>The whole backups that end within it, by their index.</summary>
    public List<WholeFile> Wholes { get; } = [];

    /// <summary>The first index that can be restored; null if none can. The empty state before the first entry needs no backup.</summary>
    public long? Root => after == 0 ? 0 : Wholes is [var first, ..] ? first.Index : null;

    /// <summary>The first moment that can be restored.</summary>
    public long From => after == 0 ? Pieces[0].Stored.Run.FirstTime : Wholes.Min(static whole => whole.Time);

    /// <summary>No entry after its last was committed up to this time.</summary>
    public long Confirmed { get; set; }

    /// <summary>The last moment that can be restored.</summary>
    public long Until { get; set; }

    /// <summary>The last entry that was committed up to a moment, and the time up to which that is certain.</summary>
    /// <param name="moment">Not before <see cref="From"/>.</param>
    /// <param name="confirmed">The time up to which rows say that an index was the last.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    public async Task<(long Index, long CompleteUntil)> FindAsync(long moment, Func<long, long> confirmed, CancellationToken cancellation)
    {
        // The times ascend unless a node's date was wrong. So the cut is where the fewest runs are on the wrong side of it.
        (int score, int best, int first) = (0, 0, 0);
        foreach ((int i, Piece piece) in Pieces.Index())
        {
            StreamRow.Run run = piece.Stored.Run;
            bool beginsBefore = (piece.After == run.After ? run.FirstTime : run.LastTime) <= moment;
            score += beginsBefore ? 1 : run.FirstTime > moment && run.Slack != CommitMark.Unknown ? -1 : 0;
            (best, first) = score > best ? (score, i) : (best, first);
        }

        (long index, long complete) = (first < Pieces.Count ? Pieces[first].After : after, 0);
        foreach (Piece piece in Pieces.Skip(first))
        {
            foreach (CommitMark mark in piece.Select((await piece.Stored.ReadAsync(cancellation).ConfigureAwait(false)).Marks))
            {
                // Later entries were not committed before these.
                complete = Math.Max(complete, mark.After);
                if (mark.Time > moment && mark.Index > Root)
                {
                    return (Math.Max(index, Root!.Value), Math.Min(moment, Math.Max(complete, confirmed(index))));
                }

                index = mark.Index;
            }
        }

        return (Last, Math.Min(moment, Math.Max(complete, Confirmed)));
    }
}
