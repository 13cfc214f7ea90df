using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds the times before and after a refused <see cref="RestorePoint"/> that can be restored. It tries each, because the periods of a
/// <see cref="History"/> do not know that a catalog may list a tenant before the folder has anything of it.
/// </summary>
internal sealed class NearestTimes(History history, RestoreTarget target, CancellationToken cancellation)
{
    /// <summary>How many times are tried in each direction before the search gives up, because each trial reads logs.</summary>
    private const int MaxTrials = 16;

    /// <summary>
    /// Returns a sentence for the refusal of a restore, with the nearest times that can be restored. If none is found, it lists the periods
    /// that the backups cover, or the folder's streams if the target names none of them.
    /// </summary>
    public async Task<string> DescribeAsync(RestorePoint refused)
    {
        if (!history.Timelines.Any(target.Names))
        {
            return $"The folder has the streams {BackupException.Names([.. history.Timelines.Select(static t => t.Label).Distinct()])}.";
        }

        await new DeletedTenants(history, cancellation).FindAsync().ConfigureAwait(false);
        List<(long From, long Until)> periods = history.Periods(target);
        long?[] times =
        [
            await SearchAsync(refused, (moment, _) => EndBefore(moment, periods)).ConfigureAwait(false),
            await SearchAsync(refused, (moment, point) => StartAfter(moment, point, periods)).ConfigureAwait(false),
        ];
        return times.OfType<long>().Select(Moments.Text).ToArray() switch
        {
            [var one] => $"The nearest time that can be restored is {one}.",
            [var before, var after] => $"The nearest times that can be restored are {before} and {after}.",
            _ => $"The backups cover {Moments.Text(periods)}.",
        };
    }

    /// <summary>Tries times, starting from the refused one, until one can be restored without a gap; null if none is found.</summary>
    /// <param name="refused">The point that has gaps.</param>
    /// <param name="chooseNext">Gives the next time to try from the previous time and its result; null if none is left.</param>
    private async Task<long?> SearchAsync(RestorePoint refused, Func<long, RestorePoint?, long?> chooseNext)
    {
        long moment = refused.Moment;
        RestorePoint? point = refused;
        for (int trial = 0; trial < MaxTrials && chooseNext(moment, point) is { } next; trial++)
        {
            moment = next;
            point = await TryAsync(next).ConfigureAwait(false);
            if (point is { Gaps: [] })
            {
                return moment;
            }
        }

        return null;
    }

    /// <summary>The end of the last restorable period before a moment, as the next earlier time to try; null if there is none.</summary>
    private static long? EndBefore(long moment, List<(long From, long Until)> periods) =>
        periods.Where(p => p.Until < moment).Max(static p => (long?)p.Until);

    /// <summary>
    /// Chooses the next later time to try for a restore: the earliest start of a restorable period after <c>moment</c>. A period counts
    /// only from when the folder has something of each stream that the last trial, <c>point</c>, lacked. Null if there is no such time.
    /// </summary>
    private long? StartAfter(long moment, RestorePoint? point, List<(long From, long Until)> periods)
    {
        // No time can be restored before the folder has something of each stream that was missing.
        long begin = point?.Gaps.Max(gap => history.Timelines.Where(t => t.Id == gap.Id).Min(static t => (long?)t.Begin)) ?? 0;
        IEnumerable<long?> starts = periods.Where(p => p.Until >= begin).Select(p => (long?)Math.Max(p.From, begin));
        return starts.Where(start => start > moment).Min();
    }

    /// <summary>Plans a trial restore to a time, to learn its gaps; null if nothing at all can be restored to that time.</summary>
    private async Task<RestorePoint?> TryAsync(long time)
    {
        RestorePoint point = new(history, target with { Until = time, Index = null }) { IsTrial = true, IsForGapsOnly = true };
        try
        {
            await point.FindAsync(null, cancellation).ConfigureAwait(false);
            return point;
        }
        catch (BackupException e) when (e.File is null)
        {
            return null;
        }
    }
}
