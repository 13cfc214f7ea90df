namespace RaftActors.Features.Skips;

/// <summary>On every member: answers the leader's polls about an entry whose handler has not returned.</summary>
/// <remarks>
/// Such a handler may only be slow, so the member counts as stopped only once it has abandoned the call. It must then not apply the entry
/// while the leader could still act on that report. It restarts when the decision is in its log, or when there can be none any more.
/// </remarks>
internal sealed class HungEntry
{
    private readonly FeatureContext _member;
    private readonly FeatureTimer _check;
    private (Term Term, SkipReport Report)? _promise;
    private bool _isResuming;

    public HungEntry(FeatureContext member) => (_member, _check) = (member, new FeatureTimer(member, Check));

    /// <summary>Null unless the state machine is in that entry.</summary>
    public SkipReport? Report(SkipPoll poll)
    {
        if (_member.Running is not { } running || _member.Stopped is not null || _isResuming
            || poll.Entry <= _member.Raft.AppliedIndex || (_promise is { Report.HangsAt: var promised } && promised != poll.Entry))
        {
            return null;
        }

        bool abandons = poll.Step == SkipStep.Abandon;
        if ((abandons ? running.Abandon(poll.Entry) : running.Find(poll.Entry)) is not { } command)
        {
            return null;
        }

        SkipReport report = new(poll.Poll, abandons, _member.Machine.Render(command), poll.Entry);
        if (abandons && !(_promise?.Term == _member.Raft.Term && _promise?.Report.Poll > poll.Poll))
        {
            _promise = (_member.Raft.Term, report);
            AwaitDecision();
        }

        return report;
    }

    /// <summary>The leader says that this poll has ended without a decision.</summary>
    public void OnWithdrawn(SkipPoll poll)
    {
        if (_promise?.Term == _member.Raft.Term && _promise?.Report.Poll == poll.Poll)
        {
            Resume();
        }
    }

    private void Check()
    {
        (RaftCore raft, (Term term, SkipReport report)) = (_member.Raft, _promise!.Value);
        if (raft.TermAt(LogIndex.Min(raft.CommitIndex, raft.DurableIndex)) > term)
        {
            // Whatever that leader has decided is in this log, or is lost for good.
            Resume();
            return;
        }

        if (raft.Term == term && !raft.Leader.IsNone)
        {
            _member.Peers.Send(raft.Leader, report);
        }

        AwaitDecision();
    }

    /// <summary>The entries behind the hung one may have filled the backlog, which must not keep the decision away.</summary>
    private void AwaitDecision()
    {
        _member.AwaitLog(true);
        _check.Start(_member.Options.ElectionTimeoutMax);
    }

    private void Resume()
    {
        _isResuming = true;
        _member.Restart("the request to skip an entry has ended, for which its call was abandoned");
    }
}
