namespace RaftActors.Determinism.Scheduling;

/// <summary>A timer in virtual time. As on the thread pool, the callbacks of timers that are due together run in any order.</summary>
internal sealed class LoopTimer : ITimer
{
    private readonly ExecutionContext? _context = ExecutionContext.Capture();
    private Action? _fire;
    private int _version;

    public LoopTimer(Action fire, TimeSpan dueTime, TimeSpan period = default)
    {
        _fire = fire;
        Change(dueTime, period);
    }

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan((long)dueTime.TotalMilliseconds, -1, nameof(dueTime));
        ArgumentOutOfRangeException.ThrowIfGreaterThan((long)dueTime.TotalMilliseconds, uint.MaxValue - 1, nameof(dueTime));
        int version = ++_version;
        if (dueTime != Timeout.InfiniteTimeSpan)
        {
            EventLoop.Current.After(dueTime, () =>
            {
                if (version == _version && _fire is not null)
                {
                    Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
                    EventLoop.Current.Post(Fire);
                }
            });
        }

        return _fire is not null;
    }

    public void Dispose() => _fire = null;

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void Fire()
    {
        if (_context is not null)
        {
            ExecutionContext.Restore(_context);
        }

        _fire?.Invoke();
    }
}
