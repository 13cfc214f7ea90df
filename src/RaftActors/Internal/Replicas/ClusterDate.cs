using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// On the leader: the latest date that a majority of the voters has reached, continued with this node's monotonic clock. Replicated time
/// never goes back, so a single clock that is ahead must never get into the log.
/// </summary>
/// <remarks>Voters are polled only while the date is needed. A poll needs no log entry, and does not wake a quiesced stream.</remarks>
internal sealed class ClusterDate(INode node, ReplicaPeers peers, RaftClock clock) : TimeProvider
{
    /// <summary>Clocks that are this close agree.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan WarnAbove = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RefreshAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(60);

    // All offsets are a date minus this node's monotonic clock, in ticks.
    private readonly Dictionary<NodeId, long> _offsets = [];
    private readonly HashSet<NodeId> _warned = [];
    private long? _agreed;
    private long _ownAtPoll;
    private long _ownAtAgreement;
    private long _poll;
    private TimeSpan _agreedAt;
    private TimeSpan? _pollingSince;

    /// <summary>False also when this node's date has jumped: it was set, or the monotonic clock stopped during a suspend.</summary>
    public bool IsKnown => _agreed is not null && Math.Abs(OwnOffset - _ownAtAgreement) <= Tolerance.Ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    private long OwnOffset => clock.Date.UtcTicks - node.Now.Ticks;

    public override long GetTimestamp() => node.Now.Ticks;

    public override DateTimeOffset GetUtcNow() =>
        new(Math.Clamp((_agreed ?? OwnOffset) + node.Now.Ticks, 1, DateTimeOffset.MaxValue.UtcTicks), TimeSpan.Zero);

    public void OnRoleChanged()
    {
        (_agreed, _pollingSince) = (null, null);
        _poll++;
    }

    /// <summary>True if the date is recent enough for the log. Polls the voters when it is not, or soon will not be.</summary>
    public bool Confirm()
    {
        if (_pollingSince is null && (!IsKnown || node.Now - _agreedAt >= RefreshAfter))
        {
            (_pollingSince, _ownAtPoll) = (node.Now, OwnOffset);
            _poll++;
            _offsets.Clear();
            _offsets[node.Link.Self] = _ownAtPoll;
            OnTimer();
        }

        return IsKnown && node.Now - _agreedAt < MaxAge;
    }

    public void Answer(NodeId leader, DatePoll poll) => peers.Send(leader, new DateReport(poll.Poll, clock.Date.UtcTicks));

    // The time under way makes a report look earlier, never later.
    public void OnReport(NodeId from, DateReport report)
    {
        if (report.Poll == _poll && _offsets.TryAdd(from, report.Ticks - node.Now.Ticks))
        {
            Decide();
        }
    }

    public void OnTimer()
    {
        if (_pollingSince is null || Decide())
        {
            return;
        }

        foreach (NodeId voter in node.Core.Membership.Voters.Where(id => !_offsets.ContainsKey(id)))
        {
            peers.Send(voter, new DatePoll(_poll));
        }

        ReplicaTimer.Date.Start(node, node.Link.Settings.HeartbeatInterval);
    }

    private bool Decide()
    {
        StreamMembership membership = node.Core.Membership;
        int voters = membership.Voters.Length;
        int majority = (voters / 2) + 1;
        long[] latestFirst = [.. membership.Voters.Where(_offsets.ContainsKey).Select(id => _offsets[id]).OrderDescending()];

        // Clocks that disagree wait for the others to settle it, but not for long. A stream that commits with a minority must go on.
        bool hasWaited = _pollingSince is not { } since || node.Now - since >= node.Link.Settings.ElectionTimeoutMin / 2;
        bool isSettled = latestFirst.Length == voters
            || (latestFirst.Length >= majority && latestFirst[0] - latestFirst[majority - 1] <= Tolerance.Ticks)
            || (hasWaited && latestFirst.Length >= membership.Quorum.ReadSize(voters));
        if (!isSettled)
        {
            return false;
        }

        _agreed = latestFirst[Math.Min(majority, latestFirst.Length) - 1];
        (_agreedAt, _ownAtAgreement, _pollingSince) = (node.Now, _ownAtPoll, null);
        WarnAbout(_agreed.Value);
        return true;
    }

    private void WarnAbout(long agreed)
    {
        foreach ((NodeId member, long offset) in _offsets)
        {
            TimeSpan ahead = TimeSpan.FromTicks(offset - agreed);
            if (ahead.Duration() <= WarnAbove)
            {
                _warned.Remove(member);
            }
            else if (_warned.Add(member))
            {
                TableLogLines.ClockDiffers(node.Log, node.Link.Id, node.Link.Self, member, ahead);
            }
        }
    }
}
