namespace RaftActors.Internal.Scheduling;

/// <summary>Spaces the blocks of one or several transfers. One call at a time.</summary>
/// <param name="bytesPerSecond">0 for no limit.</param>
internal sealed class Throttle(long bytesPerSecond)
{
    /// <summary>A late timer is made up for, but not a transfer that has paused.</summary>
    private static readonly TimeSpan MaxArrears = TimeSpan.FromMilliseconds(100);

    private TimeSpan _due = TimeSpan.MinValue;

    /// <summary>Counts a block, and returns how long it has to wait until the earlier ones have had their time.</summary>
    public TimeSpan Reserve(TimeSpan now, long bytes)
    {
        if (bytesPerSecond == 0)
        {
            return TimeSpan.Zero;
        }

        TimeSpan start = _due > now - MaxArrears ? _due : now;
        _due = start + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        return start > now ? start - now : TimeSpan.Zero;
    }

    /// <summary>Waits for the turn of a block.</summary>
    public Task WaitAsync(RaftClock clock, int bytes, CancellationToken cancellation) =>
        Reserve(clock.Now, bytes) is { Ticks: > 0 } wait ? Task.Delay(wait, cancellation) : Task.CompletedTask;
}
