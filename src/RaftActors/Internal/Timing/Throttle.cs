using RaftActors.Configuration;

namespace RaftActors.Internal.Timing;

/// <summary>Spaces the blocks of one transfer. One call at a time.</summary>
/// <param name="clock">The node's.</param>
/// <param name="bytesPerSecond">0 for no limit.</param>
internal sealed class Throttle(RaftClock clock, long bytesPerSecond)
{
    /// <summary>A late timer is made up for, but not a transfer that has paused.</summary>
    private static readonly TimeSpan MaxArrears = TimeSpan.FromMilliseconds(100);

    private TimeSpan _due = clock.Now;

    /// <summary>Waits until the earlier blocks have had their time, and counts this one.</summary>
    public Task WaitAsync(int bytes, CancellationToken cancellation)
    {
        if (bytesPerSecond == 0)
        {
            return Task.CompletedTask;
        }

        TimeSpan now = clock.Now;
        TimeSpan wait = _due - now;
        _due = (wait > -MaxArrears ? _due : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        return wait > TimeSpan.Zero ? Task.Delay(wait, clock.Timers, cancellation) : Task.CompletedTask;
    }
}
