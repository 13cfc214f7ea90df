namespace RaftActors.Protocol;

/// <summary>
/// The clock by which client sessions expire (thesis section 6.3, LogCabin's cluster time). It shows the latest time in the log, plus,
/// while this member leads, the time that has passed since on its monotonic clock. No wall clock is read, and no time passes between two
/// leaders, so a session never expires early.
/// </summary>
internal sealed class SessionClock
{
    /// <summary>
    /// The latest time from the log that this clock has adopted. Sessions expire by such times, which leaders write into the log; a leader
    /// counts on from this one.
    /// </summary>
    private TimeSpan _known;

    /// <summary>
    /// The reading of the monotonic clock when this member last adopted a time from the log, or began to lead. A leader adds the time that
    /// has passed since then to the adopted time.
    /// </summary>
    private TimeSpan _since;

    /// <summary>True while this member leads. Only then does the clock by which sessions expire advance by itself.</summary>
    private bool _leads;

    /// <summary>
    /// Returns the current log time, by which sessions expire, in whole milliseconds. It advances with <paramref name="now"/> only on a
    /// leader.
    /// </summary>
    /// <param name="now">This member's monotonic clock.</param>
    public TimeSpan Read(TimeSpan now)
    {
        long ticks = _known.Ticks + (_leads && now > _since ? (now - _since).Ticks : 0);
        return TimeSpan.FromTicks(ticks - (ticks % TimeSpan.TicksPerMillisecond));
    }

    /// <summary>
    /// Moves the clock by which sessions expire forward to a time that was found in the log, unless it is ahead of that already.
    /// </summary>
    public void Learn(TimeSpan logTime, TimeSpan now)
    {
        if (logTime > Read(now))
        {
            _known = logTime;
            _since = now;
        }
    }

    /// <summary>
    /// Starts the clock by which sessions expire, when this member becomes the leader. It advances from the latest log time that the member
    /// knows.
    /// </summary>
    public void Lead(TimeSpan now)
    {
        if (!_leads)
        {
            _leads = true;
            _since = now;
        }
    }

    /// <summary>
    /// Stops the clock by which sessions expire, when this member no longer leads. It falls back to the latest log time that it has
    /// adopted.
    /// </summary>
    public void Follow() => _leads = false;
}
