using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// The clock by which client sessions expire. It advances only on the leader, which writes it into the log when a session may be about to
/// expire, so that all members expire the same sessions at the same entry. Runs in the node's actor.
/// </summary>
internal sealed class SessionTime(INode node, Func<bool>? isMigrating = null)
{
    /// <summary>The key of the timer that sends <see cref="ClockDue"/>.</summary>
    private static readonly object ClockKey = new();

    /// <summary>
    /// The clock by which client sessions expire: the latest session time in the log, plus what has passed since while this member leads.
    /// </summary>
    private readonly SessionClock _clock = new();

    /// <summary>
    /// The session time at which the leader next has to write that time into the log, because a client session may expire then. The state
    /// machine reports it. Null if no such clock entry is needed.
    /// </summary>
    private TimeSpan? _nextClockEntryAt;

    /// <summary>True while this member is the leader. Only then does the timer run that writes the session time into the log.</summary>
    private bool _leads;

    /// <summary>
    /// Handles the state machine's report after it has applied session entries: adopts the session time of the log, and sets the timer for
    /// the next clock entry, which carries that time to all members so that they expire sessions alike.
    /// </summary>
    public void OnSessions(SessionsReport report)
    {
        _clock.Learn(report.LogTime, node.Now);
        _nextClockEntryAt = report.NextClock;
        ResetTimer();
    }

    /// <summary>Starts the clock and its timer when this member becomes the leader, and stops both in any other role.</summary>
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

        ResetTimer();
    }

    /// <summary>
    /// Handles the timer's tick: a leader that is not stopping proposes a clock entry if one is due, and the timer is set again. That entry
    /// carries the time by which all members expire client sessions. Nobody waits for it; if it is not committed, a later tick proposes
    /// another. Time that has passed during a migration is discarded.
    /// </summary>
    public void OnClockDue(bool isStopping)
    {
        bool mayPropose = node.Core.Role == Role.Leader && !isStopping;
        if (mayPropose && isMigrating?.Invoke() == true)
        {
            // No keep-alive gets into the log during a migration, so this time must not count. It is dropped as between two leaders.
            _clock.Follow();
            _clock.Lead(node.Now);
        }

        if (mayPropose && _nextClockEntryAt is { } dueAt)
        {
            TimeSpan time = _clock.Read(node.Now);
            if (time >= dueAt)
            {
                ProposeClockEntry(time);
                return;
            }
        }

        ResetTimer();
    }

    /// <summary>
    /// Prepares a session request for the log: it gets the leader's session time, and the limits that it asks for are replaced by those
    /// that the leader's settings allow. Any other entry is returned unchanged.
    /// </summary>
    public ProposedEntry Stamp(ProposedEntry entry)
    {
        if (entry.Kind != EntryKind.Session || !SessionControl.TryDecode(entry.Data.Span, out SessionControl? control))
        {
            return entry;
        }

        SessionControl stamped = control with
        {
            LogTime = _clock.Read(node.Now),
            Limits = control.Limits is { } wanted ? node.Link.Settings.SessionLimits(wanted.Timeout) : null,
        };
        return entry with { Data = stamped.Encode() };
    }

    /// <summary>
    /// Proposes an entry with the session time, unless the disks are full, and sets the timer to try again after an election timeout. If
    /// the entry is applied before that, the state machine's report resets the timer.
    /// </summary>
    private void ProposeClockEntry(TimeSpan time)
    {
        // A state on disk commits this entry too, and would stop answering reads if that found no space.
        if (!node.Core.LacksDiskSpace)
        {
            node.Step(new RaftInput.Propose(0, [new ProposedEntry(EntryKind.Session, SessionControl.Clock(time).Encode())]));
        }

        node.Timers.StartSingleTimer(ClockKey, ClockDue.Instance, node.Link.Settings.ElectionTimeoutMax);
    }

    /// <summary>
    /// Sets the timer for the next clock entry, which writes the session time into the log so that sessions can expire. The timer is at
    /// least one heartbeat interval ahead. It is cancelled if this member does not lead, or no entry is needed.
    /// </summary>
    private void ResetTimer()
    {
        if (!_leads || _nextClockEntryAt is not { } next)
        {
            node.Timers.Cancel(ClockKey);
            return;
        }

        TimeSpan wait = next - _clock.Read(node.Now);
        TimeSpan minWait = node.Link.Settings.HeartbeatInterval;
        node.Timers.StartSingleTimer(ClockKey, ClockDue.Instance, wait > minWait ? wait : minWait);
    }
}

/// <summary>The tick of <see cref="SessionTime"/>'s timer: the leader may have to write the session time into the log now.</summary>
internal sealed record ClockDue
{
    public static ClockDue Instance { get; } = new();
}
