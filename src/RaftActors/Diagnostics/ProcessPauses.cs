namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// How long this process has stood still, as its late heartbeats show: for the garbage collector, a debugger, or lack of a processor. It
/// could hear nobody then, so that time does not count as a peer's silence. One actor writes; any thread may read.
/// </summary>
internal sealed class ProcessPauses
{
    private volatile Beat _last = new(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero);

    /// <summary>The sum of all pauses, including one that the next heartbeat has yet to notice.</summary>
    public TimeSpan Until(TimeSpan now)
    {
        Beat last = _last;
        TimeSpan late = now - last.At - last.Interval;
        return last.Interval > TimeSpan.Zero && late > last.Interval ? last.Paused + late : last.Paused;
    }

    /// <param name="now">The time of a heartbeat.</param>
    /// <param name="interval">When the next is due; zero for never.</param>
    public void OnBeat(TimeSpan now, TimeSpan interval) => _last = new Beat(now, interval, Until(now));

    private sealed record Beat(TimeSpan At, TimeSpan Interval, TimeSpan Paused);
}
