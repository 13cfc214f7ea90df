namespace RaftActors;

/// <summary>
/// The time to put into commands, for a state machine that keeps its own clock from their timestamps (for expiries, leases, schedules). One
/// node with a wrong clock can neither push that clock ahead nor stop it: between commands it advances with this node's monotonic clock,
/// and the node's date is used only while it is close. Thread-safe.
/// </summary>
/// <remarks>
/// After an outage of all nodes, a date that is far ahead is correct. So it is followed eventually, but only by a leader, and only once it
/// has been ahead for <see cref="StepAfter"/>.
/// </remarks>
public sealed class ReplicatedClock
{
    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly Action<string> _warn;
    private DateTimeOffset? _applied;
    private long _appliedAt;
    private long? _aheadSince;
    private int _told;

    /// <summary>Creates a clock that has seen no command yet.</summary>
    /// <param name="time">This node's date and monotonic clock.</param>
    /// <param name="warn">Gets one warning each time this node's date and the replicated clock diverge.</param>
    public ReplicatedClock(TimeProvider time, Action<string>? warn = null)
    {
        ArgumentNullException.ThrowIfNull(time);
        _time = time;
        _warn = warn ?? (static _ => { });
    }

    /// <summary>How far a node's date may be from the replicated clock and still be followed at once; 5 s.</summary>
    public TimeSpan LargestStep { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a leader's date must have been further ahead before it is followed anyway; 10 s.</summary>
    public TimeSpan StepAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How far the replicated clock is ahead of this node's date; negative when it is behind.</summary>
    public TimeSpan Ahead
    {
        get
        {
            lock (_gate)
            {
                return _applied is null ? TimeSpan.Zero : Continued() - _time.GetUtcNow();
            }
        }
    }

    /// <summary>
    /// Reports the state machine's clock. Call it whenever that has changed, after commands and after a snapshot. It may have moved
    /// backwards if an operator has set it.
    /// </summary>
    /// <param name="clock">The state machine's clock.</param>
    public void Applied(DateTimeOffset clock)
    {
        lock (_gate)
        {
            _applied = clock;
            _appliedAt = _time.GetTimestamp();
        }
    }

    /// <summary>The timestamp for a command that is proposed now.</summary>
    /// <param name="leads">Whether this member leads the stream.</param>
    public DateTimeOffset Now(bool leads)
    {
        string? warning;
        DateTimeOffset now;
        lock (_gate)
        {
            (now, warning) = Read(leads);
        }

        if (warning is not null)
        {
            _warn(warning);
        }

        return now;
    }

    private DateTimeOffset Continued() => _applied!.Value + _time.GetElapsedTime(_appliedAt);

    private (DateTimeOffset Now, string? Warning) Read(bool leads)
    {
        DateTimeOffset date = _time.GetUtcNow();
        if (_applied is null)
        {
            return (date, null);
        }

        DateTimeOffset continued = Continued();
        TimeSpan ahead = date - continued;
        if (ahead.Duration() <= LargestStep)
        {
            _aheadSince = null;
            _told = 0;
            return (date, null);
        }

        if (ahead < TimeSpan.Zero)
        {
            _aheadSince = null;
            return (continued, Once(
                -1,
                $"the replicated clock is {Text(ahead)} ahead of this node's clock, and continues from there. An operator can set it back"));
        }

        if (!leads)
        {
            _aheadSince = null;
            return (continued, Once(
                1, $"this node's clock is {Text(ahead)} ahead of the replicated clock and is ignored. Check its time synchronization"));
        }

        _aheadSince ??= _time.GetTimestamp();
        return _time.GetElapsedTime(_aheadSince.Value) < StepAfter
            ? (continued, Once(2, $"this leader's clock is {Text(ahead)} ahead of the replicated clock."
                + $" If that lasts for {StepAfter.TotalSeconds:0} s, the replicated clock follows"))
            : (date, Once(3, $"the replicated clock is moved ahead by {Text(ahead)}, to this leader's clock."
                + " If that is wrong, set the replicated clock back"));
    }

    private string? Once(int what, string text)
    {
        bool isNew = _told != what;
        _told = what;
        return isNew ? text : null;
    }

    private static string Text(TimeSpan time) =>
        time.Duration().TotalSeconds < 120 ? $"{time.Duration().TotalSeconds:0.#} s" : $"{time.Duration().TotalMinutes:0} min";
}
