namespace RaftActors.Protocol;

/// <summary>
/// When a follower has waited long enough (Raft paper section 5.2). The timer is not restarted with every message of the
/// leader, which would cost an effect each; when it runs out, it is set again for what is left since the last one.
/// </summary>
internal sealed class ElectionClock
{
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
        (_since, LeaderAliveAt) = (now, null);
        _timeout = RandomTimeout(turn) - (Options.ElectionTimeoutMin * 0.75);
        _timers.Start(RaftTimer.Election, _timeout);
    }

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
        TimeSpan part = (Options.ElectionTimeoutMax - Options.ElectionTimeoutMin) / turn.Of;
        TimeSpan from = Options.ElectionTimeoutMin + (part * turn.Number);
        return _random.Between(from, from + part);
    }
}
