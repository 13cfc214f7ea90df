namespace RaftActors.Protocol;

/// <summary>
/// Compares a leader's disk with those of its followers, which need not report anything for that. An entry that is committed before it is
/// on the leader's disk was stored by a quorum without the leader: under another one, its client would have had the result by then.
/// </summary>
internal sealed class OwnWrites(RaftState state)
{
    /// <summary>Equal disks differ by a factor of two, because a write may have to wait for the sync before its own.</summary>
    private const int ClearFactor = 3;

    private Write? _oldest;
    private Write _newest;
    private LogIndex _durable;
    private TimeSpan _syncedAt;
    private bool _isAboutToStall;

    /// <summary>Clients have been waiting for nothing but this disk for a heartbeat interval.</summary>
    public bool IsOverdue => _oldest is { CommittedAt: { } at } && state.Now - at >= state.Options.HeartbeatInterval;

    /// <summary>This disk has had a write for so long, and has confirmed nothing meanwhile.</summary>
    public bool Hangs(TimeSpan timeout) => _oldest is { } write && SilenceAfter(write) >= timeout;

    /// <summary>A disk that takes this long or longer is clearly slower than one that takes <paramref name="others"/>.</summary>
    public static TimeSpan LimitFor(RaftOptions options, TimeSpan others) =>
        TimeSpan.FromTicks(Math.Max(others.Ticks * ClearFactor, options.HeartbeatInterval.Ticks / 4));

    /// <summary>At the end of every step. One write at a time is measured, and the newest is kept to follow it.</summary>
    public void Continue()
    {
        _newest = Noted(state.Log.Last.Index > _newest.Index ? new Write(state.Log.Last.Index, state.Now) : _newest);
        _oldest = _oldest is { } open ? Noted(open) : null;
        if (state.Log.DurableIndex > _durable)
        {
            (_durable, _syncedAt, _isAboutToStall) = (state.Log.DurableIndex, state.Now, false);
        }

        if (_oldest is { } done && done.Index <= _durable)
        {
            _oldest = null;
            if (state.Now - done.At >= LimitFor(state.Options, TimeSpan.Zero))
            {
                state.Emit(Describe(done, isStalled: false));
            }
        }

        _oldest ??= _newest.Index > _durable ? _newest : null;
    }

    /// <summary>With each heartbeat: the write that the others have stored, if this disk has confirmed nothing for so long.</summary>
    /// <remarks>It takes two heartbeats, because the confirmation may be queued behind the first after a pause or under load.</remarks>
    public Effect.SlowWrite? FindStalled(TimeSpan timeout)
    {
        if (_oldest is not { CommittedAt: { } committedAt } write)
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

    private TimeSpan SilenceAfter(Write write) => state.Now - (write.At > _syncedAt ? write.At : _syncedAt);

    private Write Noted(Write write) =>
        write.CommittedAt is null && state.CommitIndex >= write.Index ? write with { CommittedAt = state.Now } : write;

    private Effect.SlowWrite Describe(Write write, bool isStalled) =>
        new(state.Now - write.At, LimitFor(state.Options, (write.CommittedAt ?? state.Now) - write.At), isStalled);

    private readonly record struct Write(LogIndex Index, TimeSpan At, TimeSpan? CommittedAt = null);
}
