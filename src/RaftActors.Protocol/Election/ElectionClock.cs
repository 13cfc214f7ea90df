namespace RaftActors.Protocol;

/// <summary>
/// A follower's randomized election timeout (Raft paper section 5.2), and the timeout of a vote round. The election timer is not restarted
/// by every message of the leader, which would cost an effect each. When it elapses, it is set again for the time that remains since the
/// last message.
/// </summary>
internal sealed class ElectionClock
{
    /// <summary>
    /// Narrows the election timeout of the voter that is first in the order of campaigns after a leader's loss. It draws from the lowest of
    /// this many parts of the range between the minimum and the maximum timeout, to keep the outage short.
    /// </summary>
    private const int EarlyParts = 10;

    private readonly Timers _timers;

    /// <summary>The seeded source of the random timeouts, so that a run can be repeated exactly.</summary>
    private readonly SeededRandom _random;

    /// <summary>
    /// When the current wait began, or the leader was last heard. The election timeout ends <see cref="_timeout"/> later.
    /// </summary>
    private TimeSpan _since;

    /// <summary>The election timeout that was drawn for the current wait.</summary>
    private TimeSpan _timeout;

    public ElectionClock(RaftOptions options, Timers timers, SeededRandom random)
    {
        Options = options;
        _timers = timers;
        _random = random;
    }

    /// <summary>The options that give the range of election timeouts. A change applies from the next timeout that is drawn.</summary>
    public RaftOptions Options { get; set; }

    /// <summary>
    /// When a node heartbeat (one for all streams of a node) last named the leader as alive; null if none has during this wait. While that
    /// is recent, the runtime will report the leader's silence, so the election timer need not tick often.
    /// </summary>
    public TimeSpan? LeaderAliveAt { get; set; }

    /// <summary>Starts the election timer with a new timeout, drawn from the whole range.</summary>
    public void Restart(TimeSpan now) => Restart(now, ElectionTurn.Any);

    /// <summary>
    /// Starts the election timer with a new timeout, drawn from the part of the range that <paramref name="turn"/> gives this member. The
    /// voters have different parts, so that they seldom campaign together.
    /// </summary>
    public void Restart(TimeSpan now, ElectionTurn turn)
    {
        _since = now;
        LeaderAliveAt = null;
        _timeout = RandomTimeout(turn);
        _timers.Start(RaftTimer.Election, _timeout);
    }

    /// <summary>
    /// Starts the election timer of a quiesced follower, which had none running, when its leader has been silent for the minimum election
    /// timeout already. It draws a new timeout and deducts most of that minimum. The rest keeps members that notice the silence one after
    /// another from campaigning together.
    /// </summary>
    public void RestartAfterSilence(TimeSpan now, ElectionTurn turn)
    {
        _timeout = RandomTimeout(turn);
        ExpireIn(now, _timeout - (Options.ElectionTimeoutMin * 0.875));
    }

    /// <summary>
    /// Makes the election timeout end after <paramref name="rest"/>. If a leader is heard before then, the whole timeout applies again.
    /// </summary>
    public void ExpireIn(TimeSpan now, TimeSpan rest)
    {
        _since = now + rest - _timeout;
        LeaderAliveAt = null;
        _timers.Start(RaftTimer.Election, rest);
    }

    /// <summary>
    /// Returns a random time between <paramref name="least"/> and twice as much, so that members do not retry at the same moment.
    /// </summary>
    public TimeSpan WithJitter(TimeSpan least) => _random.Between(least, 2 * least);

    /// <summary>
    /// Records contact with the leader, so that the election timeout counts from <paramref name="at"/>. The running timer is left alone;
    /// <see cref="IsDue"/> sets it again when it elapses.
    /// </summary>
    public void HeardLeader(TimeSpan at) => _since = at > _since ? at : _since;

    /// <summary>Stops the election timer, because this member is no longer a follower, or is quiesced.</summary>
    public void Stop() => _timers.Stop(RaftTimer.Election);

    /// <summary>
    /// Checks, when the election timer has elapsed, whether the timeout has really passed since the leader was last heard. If not, it
    /// starts the timer again and returns false.
    /// </summary>
    /// <param name="now">The current time.</param>
    /// <param name="reliesOnNodeHeartbeats">True if the runtime will report the leader's silence, so that a long timer is enough.</param>
    public bool IsDue(TimeSpan now, bool reliesOnNodeHeartbeats = false)
    {
        TimeSpan rest = _since + _timeout - now;
        if (rest <= TimeSpan.Zero)
        {
            return true;
        }

        _timers.Start(RaftTimer.Election, reliesOnNodeHeartbeats ? NodeHeartbeats.LongTimer(Options) : rest);
        return false;
    }

    /// <summary>
    /// Starts the timeout of a vote round. It is random, so that candidates that split the votes retry at different times (Raft paper
    /// section 5.2).
    /// </summary>
    /// <param name="silentRounds">The number of directly preceding rounds that nobody has answered. Each doubles the timeout.</param>
    public void StartVoteTimer(int silentRounds) => _timers.Start(RaftTimer.Vote, RandomTimeout(ElectionTurn.Any) * (1 << silentRounds));

    /// <summary>Stops the timeout of a vote round that has ended.</summary>
    public void StopVoteTimer() => _timers.Stop(RaftTimer.Vote);

    /// <summary>
    /// Draws an election timeout. The range between the minimum and the maximum is divided among the voters, and <paramref name="turn"/>
    /// selects this member's part, so that they seldom campaign together.
    /// </summary>
    private TimeSpan RandomTimeout(ElectionTurn turn)
    {
        TimeSpan part = (Options.ElectionTimeoutMax - Options.ElectionTimeoutMin) / Math.Max(turn.Of, turn.IsEarly ? EarlyParts : 1);
        TimeSpan from = Options.ElectionTimeoutMin + (part * turn.Number);
        return _random.Between(from, from + part);
    }
}
