using RaftActors.Features.Answers;
using RaftActors.Features.Messaging;
using RaftActors.Features.Readers;

namespace RaftActors.Features.Skips;

/// <summary>
/// On every member: tells the <see cref="FailureJudge"/> what became of an entry, and ends the pause after a command has thrown. Stopping
/// is always safe, because a decision that comes later restarts the member.
/// </summary>
internal sealed class FailedCommand : Feature
{
    private const int MaxTerms = 64;

    private readonly FeatureContext _member;
    private readonly FeatureTimer _repeat;
    private readonly LogIndex _recoveredUpTo;

    // The latest terms in which this member has led since its start, oldest first. Only for those does it know what it has acknowledged.
    private readonly List<long> _termsLed = [];
    private LogIndex? _asked;
    private TimeSpan _heardAt;
    private bool _isPaused;
    private bool _isAppliedElsewhere;

    public FailedCommand(FeatureContext member) =>
        (_member, _repeat, _recoveredUpTo) = (member, new FeatureTimer(member, Repeat), member.Raft.LastEntry.Index);

    /// <summary>The command at which the state machine has paused, or has stopped after a pause.</summary>
    public CommandThrew? Current { get; private set; }

    public LogIndex? PausedAt => _isPaused ? Current!.Entry : null;

    /// <summary>The log holds the answer, or a snapshot has replaced the entry.</summary>
    private bool IsSettled => _member.Rules.Skips(Current!.Entry) || Current.Entry <= _member.Raft.LogBase.Index;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case CommandThrew threw:
                (Current, _isPaused, _heardAt) = (threw, true, _member.Now);
                AnswerIfKnown();
                Repeat();
                break;
            case RoleChanged:
                OnRoleChanged();
                break;
            case ApplyStopped:
                Unpause();
                AnswerIfKnown();
                break;
            case EntriesApplied:
                AnswerIfKnown();
                break;
            case ReplicaEnvelope { Message: OutcomePoll poll } envelope when envelope.IsFromLeader(_member.Raft):
                _asked = Report(poll.Entry) == EntryOutcome.Pending ? poll.Entry : null;
                break;
            case ReplicaEnvelope { Message: FailureVerdict verdict } envelope when envelope.IsFromLeader(_member.Raft):
                OnVerdict(verdict);
                break;
        }
    }

    /// <summary>The decision is committed.</summary>
    public void Resume(SkippedEntry skipped)
    {
        Unpause();
        Current = null;
        _member.AskMachine(new EndPause(IsSkipped: true, skipped.Failure!) { WasRejected = skipped.WasRejected });
    }

    public EntryOutcome OutcomeOf(LogIndex entry)
    {
        bool isInDoubt = _member is { Failure: not null, Stopped: null };
        bool hasPassed = entry <= _member.Raft.AppliedIndex || entry < Current?.Entry || entry < _member.Stopped?.Suspects?.From;
        return entry == Current?.Entry ? (_isAppliedElsewhere ? EntryOutcome.Applied : EntryOutcome.Failed)
            : hasPassed && !isInDoubt ? (HadNoEffect(entry) ? EntryOutcome.Rejected : EntryOutcome.Applied)
            : _member.Failure is null ? EntryOutcome.Pending
            : EntryOutcome.Failed;
    }

    private bool HadNoEffect(LogIndex entry) => _member.Get<HoldChecks>().Readers.Ineffective.Within(entry, entry).Count > 0;

    private void OnRoleChanged()
    {
        (_asked, _heardAt) = (null, _member.Now);
        if (_member.Leads)
        {
            _termsLed.Add((long)_member.Raft.Term.Value);
            _termsLed.RemoveRange(0, Math.Max(0, _termsLed.Count - MaxTerms));
        }
    }

    private void OnVerdict(FailureVerdict verdict)
    {
        if (verdict.Entry != Current?.Entry || IsSettled)
        {
            return;
        }

        _heardAt = _member.Now;
        _isAppliedElsewhere |= verdict.Why == Undecided.AppliedElsewhere;
        if (verdict.Why != Undecided.NotYet)
        {
            Stop(_isAppliedElsewhere ? "another member has applied it" : "it may have been acknowledged");
        }
    }

    private void AnswerIfKnown()
    {
        if (_asked is { } entry && OutcomeOf(entry) != EntryOutcome.Pending)
        {
            _asked = null;
            Report(entry);
        }
    }

    private EntryOutcome Report(LogIndex entry)
    {
        // A member that has stopped for no entry in particular may have answered more than it has reported as applied.
        EntryOutcome outcome = OutcomeOf(entry);
        bool isExact = outcome != EntryOutcome.Failed || entry == Current?.Entry || entry >= _member.Stopped?.Suspects?.From;
        bool withholds = outcome is EntryOutcome.Pending or EntryOutcome.Failed && TryWithhold(entry);
        EntryOutcome told = outcome == EntryOutcome.Pending && withholds ? EntryOutcome.Withheld : outcome;
        _member.Peers.Send(_member.Raft.Leader, new OutcomeReport(entry, told, isExact ? [.. _termsLed] : []) { WithholdsAll = withholds });
        return outcome;
    }

    /// <summary>
    /// Promises not to answer the callers of this entry and the later ones. The new leader may skip a command only once it is certain that
    /// nobody has acknowledged it, and this former leader may be blocked in a query, or be gone before it reaches the next bad command.
    /// </summary>
    private bool TryWithhold(LogIndex entry) =>
        !_member.Leads && _termsLed is [.., var last] && last >= (long?)_member.Raft.TermAt(entry)?.Value
        && _member.Get<AnswerLimiter>().TryWithhold(entry);

    private void Repeat()
    {
        // A partition says nothing about a new command. One from before the start is nearly always a bad deployment, which has to show.
        bool hasLeader = !_member.Raft.Leader.IsNone;
        if (IsSettled || (!hasLeader && Current!.Entry > _recoveredUpTo))
        {
            _heardAt = _member.Now;
        }
        else if (_member.Now - _heardAt >= _member.Options.LongestSilence)
        {
            Stop("no leader has decided about it");
            return;
        }
        else if (hasLeader)
        {
            Report(Current!.Entry);
        }

        _repeat.Start(_member.Options.HeartbeatInterval);
    }

    private void Stop(string why)
    {
        if (_isPaused)
        {
            Unpause();
            _member.AskMachine(new EndPause(IsSkipped: false, why) { IsAppliedElsewhere = _isAppliedElsewhere });
        }
    }

    private void Unpause()
    {
        _isPaused = false;
        _repeat.Cancel();
    }
}
