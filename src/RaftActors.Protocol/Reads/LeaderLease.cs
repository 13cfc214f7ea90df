namespace RaftActors.Protocol;

/// <summary>
/// The time during which a leader may answer reads without a round trip, because no other leader can have been elected (thesis section
/// 6.4.1). Each voter refuses its vote for the minimum election timeout after it has heard the leader. The lease counts from when the
/// message that a quorum has answered was sent, and allows for <see cref="RaftOptions.MaxClockDrift"/> on both sides.
/// </summary>
internal sealed class LeaderLease
{
    /// <summary>
    /// How many send times of the leader's messages are recorded in each minimum election timeout, at most. The read lease counts from such
    /// a time. A message between two records counts as sent at the earlier one, which can only shorten the lease.
    /// </summary>
    private const int Resolution = 64;

    private readonly RaftState _state;

    /// <summary>
    /// Sampled send times of the leader's recent messages, by token (sequence number), oldest first. The read lease counts from the send
    /// time of the newest message that a quorum has answered.
    /// </summary>
    private readonly Queue<(ulong Token, TimeSpan At)> _samples = new();

    /// <summary>
    /// A reused copy of <see cref="_samples"/>, filled by <see cref="IsValid"/>, because a queue cannot be searched backwards by position.
    /// </summary>
    private readonly List<(ulong Token, TimeSpan At)> _searchableSamples = [];

    /// <summary>
    /// When the leader last recorded the send time of a message for its read lease. Messages that follow soon after are not recorded, which
    /// keeps the list short.
    /// </summary>
    private TimeSpan _lastSampleAt = TimeSpan.MinValue;

    /// <summary>True once a leadership transfer has ended the lease for the rest of this term.</summary>
    private bool _ended;

    public LeaderLease(RaftState state) => _state = state;

    /// <summary>
    /// Returns how long a lease lasts by the leader's clock: the minimum election timeout, shortened for the worst case in which the
    /// leader's clock runs slow and a voter's runs fast.
    /// </summary>
    public static TimeSpan DurationOf(RaftOptions options)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LeaseIgnoresDrift)
        {
            return options.ElectionTimeoutMin;
        }

#endif
        return options.ElectionTimeoutMin * ((1 - options.MaxClockDrift) / (1 + options.MaxClockDrift));
    }

    /// <summary>
    /// Records that the message with this token (sequence number) is sent now, because a lease counts from the send time of an answered
    /// message. Only a sample is recorded, and records older than the minimum election timeout are dropped.
    /// </summary>
    public void OnSending(ulong token)
    {
        if (!_state.Options.LeaseReads)
        {
            return;
        }

        bool hasRecentSample = _samples.Count > 0 && _state.Now - _lastSampleAt < _state.Options.ElectionTimeoutMin / Resolution;
        if (hasRecentSample)
        {
            return;
        }

        _lastSampleAt = _state.Now;
        _samples.Enqueue((token, _state.Now));
        while (_samples.Count > 1 && _state.Now - _samples.Peek().At > _state.Options.ElectionTimeoutMin)
        {
            _samples.Dequeue();
        }
    }

    /// <summary>
    /// Ends the lease for the rest of this term. Called for a leadership transfer, whose target gets votes without the delay that the lease
    /// relies on.
    /// </summary>
    public void End()
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LeaseSurvivesTransfer)
        {
            return;
        }

#endif
        _ended = true;
    }

    /// <summary>
    /// True if the leader may answer a read now without a round trip: it has committed an entry of its term, and a quorum has answered
    /// messages that were sent less than a lease duration ago. Always false if lease reads are off, or a leadership transfer has ended the
    /// lease.
    /// </summary>
    public bool IsValid(Leadership leadership)
    {
        if (!_state.Options.LeaseReads || _ended || _state.CommitIndex < leadership.NoOp)
        {
            return false;
        }

        _searchableSamples.Clear();
        _searchableSamples.AddRange(_samples);
        long leaseStartTicks = JointQuorum.HighestReached(
            _state.Membership,
            QuorumKind.Read,
            (Lease: this, Leadership: leadership),
            static (leader, voter) => leader.Lease.ConfirmedAt(leader.Leadership, voter).Ticks);
        return _state.Now - TimeSpan.FromTicks(leaseStartTicks) < DurationOf(_state.Options);
    }

    /// <summary>
    /// Returns the time from which a voter supports the lease: when the newest message that it has answered was sent. For the leader itself
    /// that is now.
    /// </summary>
    private TimeSpan ConfirmedAt(Leadership leadership, NodeId voter) =>
        voter == _state.Self ? _state.Now : SentAt(leadership.Find(voter)?.AnsweredToken ?? 0);

    /// <summary>
    /// Returns a lower bound for the time at which the message with this token was sent: the newest sample at or before it. Without such a
    /// sample it returns a time so long ago that it gives no lease.
    /// </summary>
    private TimeSpan SentAt(ulong token)
    {
        for (int i = _searchableSamples.Count - 1; i >= 0; i--)
        {
            if (_searchableSamples[i].Token <= token)
            {
                return _searchableSamples[i].At;
            }
        }

        return TimeSpan.FromTicks(long.MinValue / 2);
    }
}
