namespace RaftActors.Protocol;

/// <summary>Why a peer gets no entries for a while, and how fast it is. Heartbeats go on in any case.</summary>
internal sealed class PeerFlow
{
    private TimeSpan? _readsHeldUntil;
    private TimeSpan? _pausedUntil;
    private LogIndex _sampled;
    private TimeSpan _sampledAt;
    private bool _wasBehind;
    private LogIndex _lastBefore;
    private LogIndex _lastBeforeThat;
    private LogIndex _lagMark;
    private TimeSpan _lagSince;

    /// <summary>Reads for it that failed in a row.</summary>
    public int FailedReads { get; set; }

    /// <summary>How often the leader has found that it cannot read what the peer needs, since the peer last made progress.</summary>
    public int TimesUnreadable { get; set; }

    /// <summary>The token of its newest acknowledgement.</summary>
    public ulong LastToken { get; private set; }

    /// <summary>What its state machine had applied then. Unlike <see cref="Applied"/>, this falls when the peer restarts.</summary>
    public LogIndex LastApplied { get; private set; }

    /// <summary>How well it could lead, as it said then.</summary>
    public Fitness Fitness { get; private set; }

    public bool IsDiskFull { get; private set; }

    /// <summary>It has more to apply than it may, and has said so.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>
    /// The leader's first entry or its latest membership, as of the peer's last busy answer. While that entry is not committed, the peer
    /// has to take it in spite of its backlog.
    /// </summary>
    public LogIndex NeededFor { get; set; }

    /// <summary>An operator has stopped its replication.</summary>
    public bool IsPaused => _pausedUntil is not null;

    /// <summary>It gets no entries now.</summary>
    public bool IsHeld => _readsHeldUntil is not null || IsBusy || IsPaused;

    /// <summary>What its state machine has applied, as far as it has said.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>Entries that it applies in a second, measured while it is behind; null while it keeps up.</summary>
    public double? Rate { get; private set; }

    /// <summary>When its log or its state machine last went forward, or had nothing to do.</summary>
    public TimeSpan MovedAt { get; set; }

    /// <summary>It counts for the pace of the stream: it was within the bounds, and has been healthy since.</summary>
    public bool IsPaced { get; set; }

    /// <summary>
    /// It counts for a full consensus: it was healthy at every look since it last had everything committed, or since the leader began to
    /// lead.
    /// </summary>
    public bool IsWaitedFor { get; set; }

    /// <summary>A quorum can do without it: it gets its entries in larger portions (<see cref="RaftOptions.SpareAppendsBelow"/>).</summary>
    public bool IsSpared { get; set; }

    /// <summary>When it last asked where its clients may read; null for never.</summary>
    public TimeSpan? ReadAt { get; set; }

    /// <summary>Up to here nothing is kept back from it any more, however many appends it takes.</summary>
    public LogIndex OwedUpTo { get; set; }

    /// <summary>
    /// How long its disk has lacked something at least: since the log ended where it has not come to yet. When it comes there, the present end is the next mark.
    /// </summary>
    /// <param name="match">What it has on disk.</param>
    /// <param name="last">The end of the leader's log.</param>
    /// <param name="now">The time.</param>
    public TimeSpan LagTime(LogIndex match, LogIndex last, TimeSpan now)
    {
        if (match >= _lagMark)
        {
            _lagMark = last;
            _lagSince = now;
        }

        return now - _lagSince;
    }

    /// <summary>Storage could not be read: no further attempt before the first heartbeat after <paramref name="until"/>.</summary>
    public void HoldReads(TimeSpan until) => _readsHeldUntil = until;

    /// <summary>No entries before <paramref name="until"/>.</summary>
    public void Pause(TimeSpan until) => _pausedUntil = until;

    /// <summary>Entries again.</summary>
    public void Resume() => _pausedUntil = null;

    /// <summary>It has said how it is. Answers may overtake each other: the newest counts.</summary>
    public void Heard(AppendEntriesReply reply, TimeSpan now)
    {
        if (reply.Applied > Applied)
        {
            Applied = reply.Applied;
            MovedAt = now;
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

    /// <summary>A heartbeat is due.</summary>
    /// <returns>True when the peer may get entries again that it could not get before.</returns>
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
    /// With each heartbeat: measures how fast it applies. Behind is who has not applied what the log held two heartbeats ago; what is younger may be applied, and the leader does not know it yet.
    /// </summary>
    /// <param name="match">What it has on disk.</param>
    /// <param name="last">The end of the leader's log.</param>
    /// <param name="now">The time.</param>
    public void Measure(LogIndex match, LogIndex last, TimeSpan now)
    {
        bool isBehind = Applied < _lastBeforeThat && Applied > LogIndex.Zero;
        if (isBehind && _wasBehind && now > _sampledAt)
        {
            double rate = (Applied - _sampled) / (now - _sampledAt).TotalSeconds;
            Rate = Rate is { } before ? (before + rate) / 2 : rate;
        }

        else if (!isBehind)
        {
            Rate = null;
        }

        if (!isBehind && match == last)
        {
            MovedAt = now;
        }

        _lastBeforeThat = _lastBefore;
        _lastBefore = last;
        _wasBehind = isBehind;
        _sampled = Applied;
        _sampledAt = now;
    }
}
