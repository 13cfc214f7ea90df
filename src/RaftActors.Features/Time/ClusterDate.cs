using RaftActors.Features.Messaging;

namespace RaftActors.Features.Time;

/// <summary>
/// On the leader: the latest date that a majority of the voters has reached, continued with this node's monotonic clock. Replicated time
/// never goes back, so a single clock that is ahead must never get into the log.
/// </summary>
/// <remarks>Voters are polled only while the date is needed. A poll needs no log entry, and does not wake a quiesced stream.</remarks>
internal sealed class ClusterDate(FeatureContext member)
{
    /// <summary>Clocks that are this close agree.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan WarnAbove = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RefreshAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(60);

    // All offsets are a date minus this node's monotonic clock, in ticks.
    private readonly MemberPoll<long> _offsets = new(member, () => member.Raft.Membership.Voters);
    private readonly HashSet<NodeId> _warned = [];
    private long? _agreed;
    private long _ownAtPoll;
    private long _ownAtAgreement;
    private long _round;
    private TimeSpan _agreedAt;

    /// <summary>False also when this node's date has jumped: it was set, or the monotonic clock stopped during a suspend.</summary>
    public bool IsKnown => _agreed is not null && Math.Abs(OwnOffset - _ownAtAgreement) <= Tolerance.Ticks;

    public long UtcTicks => Math.Clamp((_agreed ?? OwnOffset) + member.Now.Ticks, 1, DateTimeOffset.MaxValue.UtcTicks);

    private long OwnOffset => member.Conditions.UtcTicks - member.Now.Ticks;

    public void OnRoleChanged()
    {
        _agreed = null;
        _offsets.End();
    }

    /// <summary>True if the date is recent enough for the log. Polls the voters when it is not, or soon will not be.</summary>
    public bool Confirm()
    {
        if (!_offsets.IsWaiting && (!IsKnown || member.Now - _agreedAt >= RefreshAfter))
        {
            Poll();
        }

        return IsKnown && member.Now - _agreedAt < MaxAge;
    }

    // The time in transit makes a report look earlier, never later. A repetition would look earlier still.
    public void OnReport(NodeId from, DateReport report)
    {
        bool isLate = !_offsets.IsWaiting;
        if (report.Poll == _round && _offsets.Age > member.Options.ElectionTimeoutMax)
        {
            // It may have been on its way for all that time, as during a partition, and would then set the date back by as much.
            if (!isLate)
            {
                Poll();
            }

            return;
        }

        if (!_offsets.Reports.ContainsKey(from) && _offsets.Take(from, report.Poll, report.Ticks - member.Now.Ticks) && isLate
            && IsSettled())
        {
            Agree();
        }
    }

    private void Poll()
    {
        _offsets.Begin(++_round, new DatePoll(_round));
        _offsets.Take(member.Self, _round, _ownAtPoll = OwnOffset);
        _offsets.RepeatUntil(IsSettled, Agree);
    }

    private bool IsSettled()
    {
        // Clocks that disagree wait for the others to settle it, but not for long. A stream that commits with a minority must continue.
        StreamMembership membership = member.Raft.Membership;
        bool hasWaited = !_offsets.IsWaiting || _offsets.Age >= member.Options.ElectionTimeoutMin / 2;
        return _offsets.IsComplete
            || (Reached(out long latest) is ({ } date, true) && latest - date <= Tolerance.Ticks)
            || (hasWaited && membership.Voters.Count(_offsets.Reports.ContainsKey) >= membership.Quorum.ReadSize(membership.Voters.Length));
    }

    /// <summary>The latest offset that a majority has reached; with fewer reports, the earliest of them.</summary>
    private (long? Offset, bool IsMajority) Reached(out long latest)
    {
        StreamMembership membership = member.Raft.Membership;
        long[] latestFirst = [.. _offsets.Reports.Where(r => membership.Voters.Contains(r.Key)).Select(r => r.Value).OrderDescending()];
        int majority = QuorumRule.Majority.ReadSize(membership.Voters.Length);
        latest = latestFirst.FirstOrDefault();
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.LatestClockSetsTheTime)
        {
            majority = 1;
        }

#endif
        return (latestFirst.Length == 0 ? null : latestFirst[Math.Min(majority, latestFirst.Length) - 1], latestFirst.Length >= majority);
    }

    private void Agree()
    {
        (_agreed, _agreedAt, _ownAtAgreement) = (Reached(out _).Offset, member.Now, _ownAtPoll);
        foreach ((NodeId voter, long offset) in _offsets.Reports)
        {
            TimeSpan ahead = TimeSpan.FromTicks((offset - _agreed) ?? 0);
            if (ahead.Duration() <= WarnAbove)
            {
                _warned.Remove(voter);
            }
            else if (_warned.Add(voter))
            {
                TimeLogLines.ClockDiffers(member, voter, ahead);
            }
        }
    }
}
