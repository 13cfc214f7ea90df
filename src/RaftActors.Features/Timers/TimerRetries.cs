using RaftActors.Features.Messaging;

namespace RaftActors.Features.Timers;

/// <summary>Reports the timers whose commands have thrown, and on the leader decides when <see cref="TimerFiring"/> retries them.</summary>
/// <remarks>
/// A member stops at a command that throws there after another member has applied it. So a retry waits for the end of a deployment or a
/// rollback: all members must have the same handlers, and none may still be the process in which the timer threw. That also bounds the
/// retries, because one that throws waits for the next restart of all members.
/// </remarks>
internal sealed class TimerRetries : Feature
{
    // How long a member that does not answer is waited for, and the pause between two polls.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMinutes(1);

    private readonly FeatureContext _member;
    private readonly MemberPoll<RetryReport> _poll;
    private readonly FeatureTimer _next;
    private FailedTimersChanged _failed = FailedTimersChanged.None;
    private long _round;

    // According to the last poll, the failed timers with a lower ID may fire. It is 0 while that poll may be out of date.
    private long _releasedBefore;

    // True while the state machine has yet to answer a poll. The leader repeats those, and they must not pile up behind a slow call.
    private bool _isPreparing;

    public TimerRetries(FeatureContext member)
    {
        _member = member;
        _poll = new(member, () => member.Peers.WithState, member.Peers.HasAnswered);
        _next = new FeatureTimer(member, Begin);
    }

    /// <summary>The failed timers with a lower ID are to fire now; null if there are none.</summary>
    public long? DueBefore
    {
        get
        {
            // A fix that needs its new version would reject the command under the old one, and that removes the timer.
            bool isVersionEffective = _member.Rules.Applied.Version >= _member.Machine.Version;
            long before = Math.Min(_releasedBefore, _failed.FirstThrownHere);
            return isVersionEffective && _failed.FirstId < before ? before : null;
        }
    }

    /// <summary>For the member's health; null if no timer has failed.</summary>
    public string? WhyFailed => _failed.FirstId is null
        ? null
        : $"timers have thrown, and are kept: {_failed.Keys}. The log has the exceptions (event 930). Deploy a fix or roll back: they "
            + "fire again when all members have restarted with the same build";

    private bool HasCandidates => _member.Leads && _failed.FirstId < _failed.FirstThrownHere;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case FailedTimersChanged changed:
                bool hadCandidates = HasCandidates;
                _failed = changed;
                if (HasCandidates != hadCandidates)
                {
                    Begin();
                }

                break;
            case RoleChanged or PeerSeen or MembershipChanged:
                Begin();
                break;
            case ReplicaEnvelope { Message: RetryPoll poll } envelope when !_isPreparing && envelope.IsFromLeader(_member.Raft):
                _isPreparing = true;
                _member.AskMachine(new PrepareRetryReport(poll.Poll));
                break;
            case RetryReportPrepared prepared:
                _isPreparing = false;
                _member.Peers.Send(_member.Raft.Leader, prepared.Report);
                break;
            case ReplicaEnvelope { Message: RetryReport report } envelope when envelope.IsToLeader(_member.Raft):
                _poll.Take(envelope.From, report.Poll, report);
                break;
        }
    }

    /// <summary>Forgets what the members have reported, and asks them again if some failed timer has not run in this process.</summary>
    private void Begin()
    {
        _releasedBefore = 0;
        _poll.End();
        _next.Cancel();
        if (HasCandidates)
        {
            _round++;
            _poll.Begin(_round, new RetryPoll(_round));
            _poll.RepeatUntil(() => _poll.IsComplete || _poll.Age >= PollInterval, Decide);
        }
    }

    private void Decide()
    {
        // A member of a quiesced stream may restart without the leader's notice.
        _next.Start(PollInterval);
        if (!_poll.Reports.TryGetValue(_member.Self, out RetryReport? own))
        {
            return;
        }

        // A learner of another class is an application of its own.
        RetryReport[] reports =
            [.. _poll.Reports.Where(r => _member.Raft.Membership.IsVoter(r.Key) || r.Value.Class == own.Class).Select(r => r.Value)];
        if (Array.TrueForAll(reports, report => report.Source == own.Source))
        {
            _releasedBefore = reports.Min(report => report.FirstThrownHere);
            _member.Post(new RetriesDue());
        }
    }
}
