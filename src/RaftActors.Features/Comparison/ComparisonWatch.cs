using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>Degrades a member whose state has not been judged for long, whatever the cause, and says what is known about it.</summary>
internal sealed class ComparisonWatch : Feature
{
    // After two such periods without a verdict the member asks for a comparison, and after three it is degraded.
    private const int Intervals = 4;
    private const int AskAfter = 2;

    private readonly FeatureContext _member;
    private readonly FeatureTimer _tick;
    private bool _isOn;
    private bool _isPolled;
    private LogIndex _judged;
    private TimeSpan _cost;
    private int _missed;
    private string? _cause;
    private string? _shown;

    public ComparisonWatch(FeatureContext member) => (_member, _tick) = (member, new FeatureTimer(member, OnTick));

    private bool HasOthers => _member.Peers.WithState.Skip(1).Any();

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case ReplayBegins:
                _isOn = _member.Options.StateCheckInterval > TimeSpan.Zero;
                break;
            case EntriesApplied:
                Watch();
                break;
            case StateHashed hashed:
                (_isPolled, _cost) = (true, hashed.Report.Cost);
                if (!HasOthers)
                {
                    OnJudged(hashed.Report.Index);
                }

                break;
            case StateNotHashed failed:
                _cause = $"it cannot be hashed: {failed.Reason}";
                break;
            case ReplicaEnvelope { Message: HashVerdict verdict }:
                _cost = verdict.Cost > _cost ? verdict.Cost : _cost;
                if (verdict.Agreement == Agreement.Unknown)
                {
                    _cause = verdict.Hashes.Length > 0 ? verdict.Hashes : null;
                }
                else
                {
                    OnJudged(verdict.Index);
                }

                break;
        }
    }

    private void OnJudged(LogIndex index)
    {
        (_judged, _missed, _isPolled, _cause) = (index, 0, false, null);
        Show(null);
    }

    private void Watch()
    {
        if (_isOn && !_tick.IsRunning && _member.Machine.IsComparable)
        {
            TimeSpan period = _member.Options.StateCheckInterval * Intervals, spacing = _cost * StateComparison.CostFactor * 2;
            _tick.Start(spacing > period ? spacing : period);
        }
    }

    private void OnTick()
    {
        // A learner may be an application of its own, with which nobody is meant to compare.
        RaftCore raft = _member.Raft;
        bool isExpected = _cause is not null
            || (HasOthers && raft.Membership.Find(_member.Self) is { Kind: MemberKind.Voter });
        if (!isExpected || raft.AppliedIndex <= _judged || _member.Failure is not null)
        {
            _missed = 0;
            Show(null);
            return;
        }

        Watch();
        if (raft.Leader.IsNone || ++_missed < AskAfter)
        {
            return;
        }

        if (_missed > AskAfter)
        {
            Show("this member's state is not being checked for divergence, because " + (_cause ?? (_isPolled
                ? "no majority of the voters has a hash that it can be compared with. They may run another release of RaftActors"
                : _member.Leads ? "no other member with a state answers. Look at member "
                    + string.Join(" and ", _member.Peers.WithState.Where(id => id != _member.Self))
                : "the leader asks for no hash. It may reach no other member with a state, run another build, or have "
                    + "state-check-interval = 0")));
        }

        _member.Peers.Send(raft.Leader, HashReport.Request);
    }

    private void Show(string? why)
    {
        if (why != _shown)
        {
            _member.Emit(new ShowUncompared(_shown = why));
        }
    }
}

/// <summary>Degrade the member for this reason; null when its state is compared again.</summary>
internal sealed record ShowUncompared(string? Reason) : FeatureEffect;
