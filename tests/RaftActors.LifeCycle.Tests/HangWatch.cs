namespace RaftActors.LifeCycle.Tests;

/// <summary>
/// Decides from a process's processor time whether its life hangs. Elapsed time cannot tell: beside other tests, and with a low priority, a
/// life may take more than six times as long as alone.
/// </summary>
/// <param name="atStart">The processor time of the process when the life began.</param>
internal sealed class HangWatch(TimeSpan atStart)
{
    /// <summary>How often <see cref="WhyHung"/> is to be called.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a life may compute, and how long it may be idle. The process itself reports a stuck step sooner, and with a trace.
    /// </summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    /// <summary>A process that computes for less in an interval is idle. Its runtime uses a little time even then.</summary>
    private static readonly TimeSpan MinProgress = TimeSpan.FromSeconds(0.25);

    private TimeSpan _used;
    private TimeSpan _idle;

    /// <summary>Returns why the life counts as hung; null if it does not.</summary>
    /// <param name="processorTime">The processor time of the process now.</param>
    public string? WhyHung(TimeSpan processorTime)
    {
        TimeSpan used = processorTime - atStart;
        _idle = used - _used < MinProgress ? _idle + Interval : TimeSpan.Zero;
        _used = used;
        if (used > Limit)
        {
            return $"it has not ended after {Limit.TotalMinutes} minutes of processor time";
        }

        return _idle >= Limit ? $"it has been idle for {Limit.TotalMinutes} minutes" : null;
    }
}
