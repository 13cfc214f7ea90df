using RaftActors.Features.Comparison;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members;

/// <summary>Spaces the checkpoints of a node's streams, so that many of them slow neither its disk nor its stop. Thread-safe.</summary>
internal sealed class CheckpointPace(RaftClock clock) : ICheckpointPace
{
    // The snapshot store spends at most one part in this many of the time on them.
    private const int CostFactor = 20;

    private static readonly TimeSpan MinSpacing = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxSpacing = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private TimeSpan _cost = TimeSpan.FromMilliseconds(2);
    private TimeSpan _next;
    private TimeSpan _lastEnd;

    public TimeSpan Reserve()
    {
        lock (_lock)
        {
            TimeSpan now = clock.Now, at = _next > now ? _next : now;
            _next = at + TimeSpan.FromTicks(Math.Clamp(_cost.Ticks * CostFactor, MinSpacing.Ticks, MaxSpacing.Ticks));
            return at - now;
        }
    }

    public bool TryReserveLast()
    {
        lock (_lock)
        {
            TimeSpan now = clock.Now, at = _lastEnd > now ? _lastEnd : now;
            if (at - now >= Checkpoints.MaxStopDelay)
            {
                return false;
            }

            _lastEnd = at + _cost;
            return true;
        }
    }

    public void OnWritten(TimeSpan duration)
    {
        lock (_lock)
        {
            // A write that has waited for a snapshot or for the processor says little about the disk.
            _cost = duration < _cost ? (_cost + duration) / 2 : _cost * 1.1;
        }
    }
}
