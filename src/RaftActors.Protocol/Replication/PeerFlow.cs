namespace RaftActors.Protocol;

/// <summary>
/// A leader's flow control for one peer: why its entries are held back, what it has reported about itself, and how fast it applies.
/// Heartbeats are never held back.
/// </summary>
internal sealed class PeerFlow
{
    /// <summary>
    /// Set after the leader has failed to read what this peer needs: the peer gets no entries until the first heartbeat after this time.
    /// Null otherwise.
    /// </summary>
    private TimeSpan? _readsHeldUntil;

    /// <summary>When an operator's pause of the replication to this peer ends; null if it is not paused.</summary>
    private TimeSpan? _pausedUntil;

    /// <summary>The peer's applied index at the previous heartbeat, from which its apply rate is computed.</summary>
    private LogIndex _appliedAtLastSample;

    /// <summary>When the peer's applied index was last sampled for its apply rate.</summary>
    private TimeSpan _sampledAt;

    /// <summary>
    /// True if the peer's state machine lagged at the previous heartbeat. Its rate is measured only between two such heartbeats.
    /// </summary>
    private bool _wasBehind;

    /// <summary>
    /// The leader's last log index at the previous heartbeat. One heartbeat later it becomes the index that the peer has to have applied,
    /// or count as lagging.
    /// </summary>
    private LogIndex _logEndOneHeartbeatAgo;

    /// <summary>The leader's last log index two heartbeats ago. A peer that has not applied it counts as lagging.</summary>
    private LogIndex _logEndTwoHeartbeatsAgo;

    /// <summary>
    /// A sample of the leader's last log index, by which the peer's lag in time is measured. The lag grows until the peer has this index on
    /// disk; then a new sample is taken.
    /// </summary>
    private LogIndex _lagMark;

    /// <summary>
    /// When the end of the leader's log was last sampled for this peer. Until the peer has that index on disk, its lag in time counts from
    /// here, and may make the leader refuse proposals.
    /// </summary>
    private TimeSpan _lagSince;

    /// <summary>The number of consecutive failed journal reads for this peer. After a few, the leader tries the snapshot instead.</summary>
    public int FailedReads { get; set; }

    /// <summary>
    /// How often the leader could read neither the entries nor the snapshot that this peer needs, since the peer last made progress. It
    /// sets the backoff, and from the second time the leader counts as impaired.
    /// </summary>
    public int TimesUnreadable { get; set; }

    /// <summary>
    /// The token (sequence number) of the newest message that the peer has accepted. The peer's reported status dates from that reply.
    /// </summary>
    public ulong LastToken { get; private set; }

    /// <summary>
    /// The applied index in the peer's newest acknowledgement, which shows whether it could take over as leader. Unlike
    /// <see cref="Applied"/>, it falls when the peer restarts.
    /// </summary>
    public LogIndex LastApplied { get; private set; }

    /// <summary>How well the peer could serve as leader, according to its newest acknowledgement.</summary>
    public Fitness Fitness { get; private set; }

    /// <summary>True if the peer's newest acknowledgement said that its disk is full.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>
    /// True if the peer's newest acknowledgement said that it accepts no entries, because its backlog is full or its disk is exhausted.
    /// </summary>
    public bool IsBusy { get; private set; }

    /// <summary>
    /// The index of the leader's no-op or latest membership entry, as of the peer's last reply that it is too busy for entries. While that
    /// entry is uncommitted and the peer lacks it, the leader announces a lower commit index to the peer, which makes it accept entries in
    /// spite of its backlog.
    /// </summary>
    public LogIndex RequiredIndex { get; set; }

    /// <summary>True while an operator has paused the replication to this peer.</summary>
    public bool IsPaused => _pausedUntil is not null;

    /// <summary>True while the peer is sent no entries: a read for it has failed, it is busy, or an operator has paused it.</summary>
    public bool IsHeld => _readsHeldUntil is not null || IsBusy || IsPaused;

    /// <summary>
    /// The highest applied index that the peer has reported. It never falls. The leader estimates the peer's backlog and apply rate from
    /// it.
    /// </summary>
    public LogIndex Applied { get; private set; }

    /// <summary>
    /// The entries that the peer applies in a second, smoothed. It is measured only while the peer lags, and null while it keeps up. The
    /// leader refuses proposals if the peer would need too long for its backlog at this rate.
    /// </summary>
    public double? Rate { get; private set; }

    /// <summary>
    /// When the peer's log or state machine last advanced, or had nothing to do. The leader slows its clients down for a lagging peer, but
    /// not for one that has been stuck for long.
    /// </summary>
    public TimeSpan LastProgressAt { get; set; }

    /// <summary>
    /// True if this peer's lag may make the leader refuse proposals: it has been within the lag limits, and healthy ever since.
    /// </summary>
    public bool IsPaced { get; set; }

    /// <summary>
    /// True if commits wait for this peer under full consensus: it has been healthy at every heartbeat since it last caught up, or since
    /// the leader was elected.
    /// </summary>
    public bool IsWaitedFor { get; set; }

    /// <summary>
    /// True if a quorum can do without this peer, so that it gets deferred batches: several at once, a little later
    /// (<see cref="RaftOptions.SpareAppendsBelow"/>).
    /// </summary>
    public bool IsDeferred { get; set; }

    /// <summary>
    /// When the peer last requested a read index; null if it never has. The leader does not delay entries for a peer that has served reads
    /// recently, because those reads would wait for them.
    /// </summary>
    public TimeSpan? ReadAt { get; set; }

    /// <summary>
    /// The index up to which this peer gets its entries without delay, although it was chosen for deferred batches (fewer and larger
    /// appends). That holds however many appends it takes to send them.
    /// </summary>
    public LogIndex FlushUpTo { get; set; }

    /// <summary>
    /// Returns a lower bound for how long the peer's disk has lacked an entry. It marks the end of the leader's log and measures the time
    /// until the peer reaches that mark; then it sets the next one.
    /// </summary>
    /// <param name="match">The peer's match index.</param>
    /// <param name="last">The leader's last log index.</param>
    /// <param name="now">The current time.</param>
    public TimeSpan LagTime(LogIndex match, LogIndex last, TimeSpan now)
    {
        if (match >= _lagMark)
        {
            _lagMark = last;
            _lagSince = now;
        }

        return now - _lagSince;
    }

    /// <summary>
    /// Holds the peer's entries back until the first heartbeat after <paramref name="until"/>, because the leader could not read them from
    /// its storage.
    /// </summary>
    public void HoldReads(TimeSpan until) => _readsHeldUntil = until;

    /// <summary>Pauses the replication to this peer until the given time, at an operator's request.</summary>
    public void Pause(TimeSpan until) => _pausedUntil = until;

    /// <summary>Ends an operator's pause of the replication to this peer.</summary>
    public void Resume() => _pausedUntil = null;

    /// <summary>
    /// Records the status in a peer's acknowledgement: applied index, fitness, disk space and back-pressure. Replies may overtake each
    /// other, so the one with the highest token counts.
    /// </summary>
    public void OnAcknowledged(AppendEntriesReply reply, TimeSpan now)
    {
        if (reply.Applied > Applied)
        {
            Applied = reply.Applied;
            LastProgressAt = now;
        }

        if (reply.Token >= LastToken)
        {
            LastToken = reply.Token;
            LastApplied = reply.Applied;
            Fitness = reply.Fitness;
            IsDiskFull = reply.IsDiskFull;
            IsBusy = reply.Busy;
        }
    }

    /// <summary>Ends a pause or a read backoff whose time is up. Called with each heartbeat.</summary>
    /// <returns>True if the peer was held back and may now get entries again.</returns>
    public bool Release(TimeSpan now)
    {
        bool wasHeld = IsHeld;
        if (_readsHeldUntil <= now)
        {
            _readsHeldUntil = null;
        }

        if (_pausedUntil <= now)
        {
            _pausedUntil = null;
        }

        return wasHeld && !IsHeld;
    }

    /// <summary>
    /// Updates with each heartbeat how fast the peer's state machine applies entries, which the leader's limit on lag needs. The peer lags
    /// if it has not applied what the log held two heartbeats ago. Newer entries may be applied without the leader knowing it yet.
    /// </summary>
    /// <param name="match">The peer's match index.</param>
    /// <param name="last">The leader's last log index.</param>
    /// <param name="now">The current time.</param>
    public void Measure(LogIndex match, LogIndex last, TimeSpan now)
    {
        bool isBehind = Applied < _logEndTwoHeartbeatsAgo && Applied > LogIndex.Zero;
        if (isBehind && _wasBehind && now > _sampledAt)
        {
            double rate = (Applied - _appliedAtLastSample) / (now - _sampledAt).TotalSeconds;
            Rate = Rate is { } before ? (before + rate) / 2 : rate;
        }
        else if (!isBehind)
        {
            Rate = null;
        }

        if (!isBehind && match == last)
        {
            LastProgressAt = now;
        }

        _logEndTwoHeartbeatsAgo = _logEndOneHeartbeatAgo;
        _logEndOneHeartbeatAgo = last;
        _wasBehind = isBehind;
        _appliedAtLastSample = Applied;
        _sampledAt = now;
    }
}
