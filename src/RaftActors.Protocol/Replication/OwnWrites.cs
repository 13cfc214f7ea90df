namespace RaftActors.Protocol;

/// <summary>
/// Times a leader's own journal writes, to detect a disk that is slower than those of its followers. They need not report anything for
/// that: an entry that is committed before it is on the leader's disk was stored by a quorum without the leader. Under another leader, its
/// client would have had the result by then.
/// </summary>
internal sealed class OwnWrites(RaftState state)
{
    /// <summary>
    /// A disk counts as clearly slower if it takes this many times as long as the others. Equal disks can differ by a factor of two,
    /// because a write may have to wait for the sync before its own.
    /// </summary>
    private const int SlowDiskFactor = 3;

    /// <summary>The unconfirmed write that is being timed; null if the whole log is durable. One write is timed at a time.</summary>
    private Write? _timed;

    /// <summary>
    /// The leader's latest journal write. Only one write is timed at a time, and this one is next when the disk confirms the timed one.
    /// </summary>
    private Write _newest;

    /// <summary>The log's durable index as of the last step, to notice when the disk confirms a write.</summary>
    private LogIndex _durable;

    /// <summary>When the leader's disk last confirmed a write of entries. A stalled disk is detected by the silence since then.</summary>
    private TimeSpan _syncedAt;

    /// <summary>
    /// True if, at the last heartbeat, the disk's silence was within one heartbeat interval of the stall timeout. A stall is reported only
    /// at a heartbeat after that. Any confirmation resets it.
    /// </summary>
    private bool _isAboutToStall;

    /// <summary>
    /// True if the timed write has been committed for a heartbeat interval and is still not on this disk, so that clients wait for nothing
    /// but this disk.
    /// </summary>
    public bool IsOverdue => _timed is { CommittedAt: { } at } && state.Now - at >= state.Options.HeartbeatInterval;

    /// <summary>True if a write is pending, and the disk has confirmed nothing for <paramref name="timeout"/> since it began.</summary>
    public bool Hangs(TimeSpan timeout) => _timed is { } write && SilenceAfter(write) >= timeout;

    /// <summary>
    /// Returns the write time from which a disk is clearly slower than disks that take <paramref name="others"/>. It is at least a quarter
    /// of a heartbeat interval, so that small delays never count.
    /// </summary>
    public static TimeSpan LimitFor(RaftOptions options, TimeSpan others) =>
        TimeSpan.FromTicks(Math.Max(others.Ticks * SlowDiskFactor, options.HeartbeatInterval.Ticks / 4));

    /// <summary>
    /// Updates the timing of the leader's writes at the end of every step, and reports a slow one to the runtime when it is confirmed. One
    /// write is timed at a time, and the newest one follows it.
    /// </summary>
    public void Continue()
    {
        if (state.Log.Last.Index > _newest.Index)
        {
            _newest = new Write(state.Log.Last.Index, state.Now);
        }

        _newest = WithCommitTime(_newest);
        if (_timed is { } pending)
        {
            _timed = WithCommitTime(pending);
        }

        if (state.Log.DurableIndex > _durable)
        {
            _durable = state.Log.DurableIndex;
            _syncedAt = state.Now;
            _isAboutToStall = false;
        }

        if (_timed is { } done && done.Index <= _durable)
        {
            _timed = null;
            if (state.Now - done.At >= LimitFor(state.Options, TimeSpan.Zero))
            {
                state.Emit(Describe(done, isStalled: false));
            }
        }

        if (_timed is null && _newest.Index > _durable)
        {
            _timed = _newest;
        }
    }

    /// <summary>
    /// Checks at each heartbeat whether this disk has stalled: it has confirmed nothing for <paramref name="timeout"/>, although the other
    /// voters have stored the timed write much faster.
    /// </summary>
    /// <remarks>
    /// It takes two heartbeats to decide, because after a pause or under load the confirmation may be queued behind the first one.
    /// </remarks>
    /// <returns>The report of the stalled write; null if there is none.</returns>
    public Effect.SlowWrite? FindStalled(TimeSpan timeout)
    {
        if (_timed is not { CommittedAt: { } committedAt } write)
        {
            return null;
        }

        TimeSpan silence = SilenceAfter(write);
        Effect.SlowWrite stalled = Describe(write, isStalled: true);
        bool wasAboutToStall = _isAboutToStall;
        _isAboutToStall = silence >= timeout - state.Options.HeartbeatInterval;

        // One write decides here, and one that begins a new file takes several syncs, so the limit is doubled. The others may have been
        // slow only because one of them was away.
        bool isSlower = stalled.Took >= 2 * stalled.Limit || state.Now - committedAt >= 2 * state.Options.ElectionTimeoutMax;
        return wasAboutToStall && silence >= timeout && isSlower ? stalled : null;
    }

    /// <summary>Returns how long the disk has confirmed nothing while this write was pending.</summary>
    private TimeSpan SilenceAfter(Write write) => state.Now - (write.At > _syncedAt ? write.At : _syncedAt);

    /// <summary>
    /// Returns the write with the current time as its commit time, if it has just been committed; otherwise unchanged. The commit time
    /// shows how fast a quorum has stored the write, to compare this disk with.
    /// </summary>
    private Write WithCommitTime(Write write) =>
        write.CommittedAt is null && state.CommitIndex >= write.Index ? write with { CommittedAt = state.Now } : write;

    /// <summary>
    /// Creates the report of a slow write of the leader: how long it has taken, and the time from which this disk counts as clearly slower
    /// than the others. That limit follows from how long a quorum took to commit the write.
    /// </summary>
    private Effect.SlowWrite Describe(Write write, bool isStalled) =>
        new(state.Now - write.At, LimitFor(state.Options, (write.CommittedAt ?? state.Now) - write.At), isStalled);

    /// <summary>A write of the leader that is being timed.</summary>
    /// <param name="Index">The last index that it stores.</param>
    /// <param name="At">When the write was requested.</param>
    /// <param name="CommittedAt">When that index was committed; null until then.</param>
    private readonly record struct Write(LogIndex Index, TimeSpan At, TimeSpan? CommittedAt = null);
}
