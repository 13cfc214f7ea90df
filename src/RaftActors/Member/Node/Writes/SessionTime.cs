using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// The clock of client sessions. It passes on the leader only, and a leader writes it into the log when a session may be about to expire, so
/// that all members expire the same sessions at the same entry.
/// </summary>
internal sealed class SessionTime(INode node, Func<bool>? isMigrating = null)
{
    private static readonly object ClockKey = new();

    private readonly SessionClock _clock = new();
    private TimeSpan? _nextEntry;
    private bool _leads;

    /// <summary>The state machine's actor has applied what concerns sessions.</summary>
    public void OnSessions(SessionsReport report)
    {
        _clock.Learn(report.LogTime, node.Now);
        _nextEntry = report.NextClock;
        Arm();
    }

    public void OnRoleChanged(Role role)
    {
        _leads = role == Role.Leader;
        if (_leads)
        {
            _clock.Lead(node.Now);
        }
        else
        {
            _clock.Follow();
        }

        Arm();
    }

    /// <summary>
    /// Proposes the time if it is due. Nobody waits for this entry: whether it is committed or not, the timer asks again as long as there is need.
    /// </summary>
    public void OnClockDue(bool isStopping)
    {
        bool leads = node.Core.Role == Role.Leader && !isStopping;
        if (leads && isMigrating?.Invoke() == true)
        {
            // No keep-alive gets into the log, so this time must not count. It is dropped as between two leaders.
            _clock.Follow();
            _clock.Lead(node.Now);
        }

        if (leads && _nextEntry is { } next && _clock.Read(node.Now) is var time && time >= next)
        {
            // A state on disk commits this entry too, and would stop answering reads if that found no space.
            if (!node.Core.LacksDiskSpace)
            {
                node.Step(new RaftInput.Propose(0, [new ProposedEntry(EntryKind.Session, SessionControl.Clock(time).Encode())]));
            }

            // When it is applied, the state machine's report says what is next.
            node.Timers.StartSingleTimer(ClockKey, ClockDue.Instance, node.Link.Settings.ElectionTimeoutMax);
            return;
        }

        Arm();
    }

    /// <summary>The entry as the log gets it: requests about sessions carry the leader's time, and stay within the leader's limits.</summary>
    public ProposedEntry Stamp(ProposedEntry entry)
    {
        if (entry.Kind != EntryKind.Session || !SessionControl.TryDecode(entry.Data.Span, out SessionControl? control))
        {
            return entry;
        }

        return entry with
        {
            Data = (control with
            {
                LogTime = _clock.Read(node.Now),
                Limits = control.Limits is { } wanted ? node.Link.Settings.SessionLimits(wanted.Timeout) : null,
            }).Encode(),
        };
    }

    private void Arm()
    {
        if (!_leads || _nextEntry is not { } next)
        {
            node.Timers.Cancel(ClockKey);
            return;
        }

        TimeSpan wait = next - _clock.Read(node.Now);
        TimeSpan least = node.Link.Settings.HeartbeatInterval;
        node.Timers.StartSingleTimer(ClockKey, ClockDue.Instance, wait > least ? wait : least);
    }
}

/// <summary>To a node itself: the log should be told the time.</summary>
internal sealed record ClockDue
{
    public static ClockDue Instance { get; } = new();
}
