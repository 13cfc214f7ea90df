using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds the times before and after a refused <see cref="RestorePoint"/> that can be restored. It tries each, because the periods of a
/// <see cref="History"/> do not know that a catalog may list a tenant before the folder has anything of it.
/// </summary>
internal sealed class NearestTimes(History history, RestoreTarget target, CancellationToken cancellation)
{
    private const int MaxTrials = 16;

    /// <summary>Returns a sentence.</summary>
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

    /// <summary>Tries times until one has no gap. The function chooses each from the previous time and its result.</summary>
    private async Task<long?> SearchAsync(RestorePoint refused, Func<long, RestorePoint?, long?> chooseNext)
    {
        (long moment, RestorePoint? point) = (refused.Moment, refused);
        for (int trial = 0; trial < MaxTrials && chooseNext(moment, point) is { } next; trial++)
        {
            (moment, point) = (next, await TryAsync(next).ConfigureAwait(false));
            if (point is { Gaps: [] })
            {
                return moment;
            }
        }

        return null;
    }

    private static long? EndBefore(long moment, List<(long From, long Until)> periods) =>
        periods.Where(p => p.Until < moment).Max(static p => (long?)p.Until);

    private long? StartAfter(long moment, RestorePoint? point, List<(long From, long Until)> periods)
    {
        // No time can be restored before the folder has something of each stream that was missing.
        long begin = point?.Gaps.Max(gap => history.Timelines.Where(t => t.Id == gap.Id).Min(static t => (long?)t.Begin)) ?? 0;
        IEnumerable<long?> starts = periods.Where(p => p.Until >= begin).Select(p => (long?)Math.Max(p.From, begin));
        return starts.Where(start => start > moment).Min();
    }

    /// <summary>Null if nothing can be restored to that time.</summary>
    private async Task<RestorePoint?> TryAsync(long time)
    {
        RestorePoint point = new(history, target with { Until = time, Index = null }) { IsTrial = true };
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
