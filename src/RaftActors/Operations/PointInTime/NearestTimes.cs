using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds the times before and after a refused <see cref="RestorePoint"/> that can be restored. It tries each, because the periods of a
/// <see cref="History"/> do not know when a catalog lists a tenant. It may before the folder has anything of it, and may have deleted one
/// that has a gap.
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

        List<(long From, long Until)> periods = history.Periods(target);
        long?[] times =
        [
            await SearchAsync(refused, (moment, point) => EndBefore(moment, point, periods)).ConfigureAwait(false),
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

    private long? EndBefore(long moment, RestorePoint? point, List<(long From, long Until)> periods) =>
        periods.Concat(PossiblePeriods(point)).Where(p => p.Until < moment).Max(static p => (long?)p.Until);

    private long? StartAfter(long moment, RestorePoint? point, List<(long From, long Until)> periods)
    {
        // No time can be restored before the folder has something of each stream that was missing.
        long begin = point?.Gaps.Max(gap => history.Timelines.Where(t => t.Id == gap.Id).Min(static t => (long?)t.Begin)) ?? 0;
        IEnumerable<long?> starts =
            periods.Concat(PossiblePeriods(point)).Where(p => p.Until >= begin).Select(p => (long?)Math.Max(p.From, begin));
        return starts.Where(start => start > moment).Min();
    }

    /// <summary>The periods if, of all tenants, only those count that have a gap at this point. The others may be deleted.</summary>
    private List<(long From, long Until)> PossiblePeriods(RestorePoint? point)
    {
        HashSet<StreamId> withGap = [.. point?.Gaps.Select(static gap => gap.Id) ?? []];
        return history.Periods(target, [.. history.NeededBy(target).Where(t => t.Row.Catalog is null || withGap.Contains(t.Id))]);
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
