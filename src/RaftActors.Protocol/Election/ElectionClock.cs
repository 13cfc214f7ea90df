namespace RaftActors.Protocol;

/// <summary>
/// When a follower has waited long enough (Raft paper section 5.2). The timer is not restarted with every message of the
/// leader, which would cost an effect each; when it runs out, it is set again for what is left since the last one.
/// </summary>
internal sealed class ElectionClock
{
    /// <summary>An early turn is one of so many parts of the range.</summary>
    private const int EarlyParts = 10;

    private readonly Timers _timers;
    private readonly SeededRandom _random;
    private TimeSpan _since;
    private TimeSpan _timeout;

    public ElectionClock(RaftOptions options, Timers timers, SeededRandom random)
    {
        Options = options;
        _timers = timers;
        _random = random;
    }

    /// <summary>Says how long a wait may be; counts from the next one on.</summary>
    public RaftOptions Options { get; set; }

    /// <summary>When a node heartbeat last spoke for the leader; null if none has during this wait.</summary>
    public TimeSpan? LeaderAliveAt { get; set; }

    /// <summary>A new wait of random length begins.</summary>
    public void Restart(TimeSpan now) => Restart(now, ElectionTurn.Any);

    /// <summary>The same, from a part of the range.</summary>
    public void Restart(TimeSpan now, ElectionTurn turn)
    {
        (_since, LeaderAliveAt) = (now, null);
        _timeout = RandomTimeout(turn);
        _timers.Start(RaftTimer.Election, _timeout);
    }

    /// <summary>The shortest wait is over already. A part of it is left, so that members that notice one after the other do not all stand at once.</summary>
    public void RestartAfterSilence(TimeSpan now, ElectionTurn turn)
    {
        _timeout = RandomTimeout(turn);
        EndIn(now, _timeout - (Options.ElectionTimeoutMin * 0.875));
    }

    /// <summary>The wait ends after this time. If a leader is heard before, the whole timeout counts again.</summary>
    public void EndIn(TimeSpan now, TimeSpan rest)
    {
        (_since, LeaderAliveAt) = (now + rest - _timeout, null);
        _timers.Start(RaftTimer.Election, rest);
    }

    /// <summary>Between this time and twice as much, so that members that retry part.</summary>
    public TimeSpan Spread(TimeSpan least) => _random.Between(least, 2 * least);

    /// <summary>The leader was heard: the wait begins again, without touching the timer.</summary>
    public void HeardLeader(TimeSpan at) => _since = at > _since ? at : _since;

    /// <summary>Nobody waits for an election.</summary>
    public void Stop() => _timers.Stop(RaftTimer.Election);

    /// <summary>The timer ran out. True when the wait is really over; otherwise it is set for the rest.</summary>
    /// <param name="now">The time.</param>
    /// <param name="isWatched">The leader's silence will be reported, so the timer need not run out before.</param>
    public bool IsDue(TimeSpan now, bool isWatched = false)
    {
        TimeSpan rest = _since + _timeout - now;
        if (rest <= TimeSpan.Zero)
        {
            return true;
        }

        _timers.Start(RaftTimer.Election, isWatched ? NodeHeartbeats.LongTimer(Options) : rest);
        return false;
    }

    /// <summary>A round of votes takes at most this long; random too, so that two candidates part (Raft paper section 5.2).</summary>
    /// <param name="silentRounds">Rounds before this one that nobody has answered: each doubles the time.</param>
    public void StartVoteTimer(int silentRounds) => _timers.Start(RaftTimer.Vote, RandomTimeout(ElectionTurn.Any) * (1 << silentRounds));

    /// <summary>The round is over.</summary>
    public void StopVoteTimer() => _timers.Stop(RaftTimer.Vote);

    private TimeSpan RandomTimeout(ElectionTurn turn)
    {
        TimeSpan part = (Options.ElectionTimeoutMax - Options.ElectionTimeoutMin) / Math.Max(turn.Of, turn.IsEarly ? EarlyParts : 1);
        TimeSpan from = Options.ElectionTimeoutMin + (part * turn.Number);
        return _random.Between(from, from + part);
    }
}
