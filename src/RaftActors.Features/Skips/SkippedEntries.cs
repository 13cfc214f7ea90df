using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>On every member: keeps skipped entries from the state machine, by looking ahead in the log.</summary>
internal sealed class SkippedEntries : Feature
{
    private readonly FeatureContext _member;
    private readonly FailedCommand _failed;
    private readonly FeatureTimer _check;
    private readonly HashSet<LogIndex> _withheld = [];

    // Decisions that arrived when the state machine had already been given their entry.
    private readonly List<RulesLogged> _late = [];
    private LogIndex _givenUpTo;
    private LogIndex _recordedSnapshot;
    private bool _isBlocked;
    private bool _awaitedLog;

    public SkippedEntries(FeatureContext member) =>
        (_member, _failed, _check) = (member, member.Get<FailedCommand>(), new FeatureTimer(member, CarryOutLate));

    public bool AwaitsCommit => _late.Count > 0;

    /// <summary>The first entry that the log skips although the state machine was given it, and may have applied it.</summary>
    public LogIndex? FirstLate => _late.SelectMany(late => late.Added.Skipped).Min(entry => (LogIndex?)entry);

    /// <summary>False while the decision about one of the entries is not committed. The host asks again after each input.</summary>
    public bool TryAdmit(EntryRun run, out SkippedEntry[]? skipped)
    {
        skipped = null;
        _isBlocked = !TryMarkFailed(run, ref skipped) || (_member.Rules.MayHaveUnapplied && !TryMark(run, ref skipped));
        if (_isBlocked)
        {
            Watch();
            return false;
        }

        _givenUpTo = run.To;
        return true;
    }

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RulesLogged logged when logged.Added.Skipped.Any(entry => entry <= _givenUpTo && !_withheld.Contains(entry)):
                _late.Add(logged);
                Watch();
                break;
            case RoleChanged when _member is { Leads: true, Machine.IsTyped: true }:
                LimitCommits();
                break;
            case CommandHangs:
                // The decision to skip it may be far ahead in the log. The state machine's next progress restores the back-pressure.
                _member.AwaitLog(true);
                break;
            case StateReplaced:
                _isBlocked = false;
                break;
            case SnapshotRecorded recorded:
                _recordedSnapshot = recorded.Index;
                RestartIfFailedEntryIsReplaced();
                break;
            case ApplyStopped or CommandThrew or CommitAdvanced:
                _isBlocked &= input is not ApplyStopped;
                ResumeIfDecided();
                Watch();
                RestartIfFailedEntryIsReplaced();
                break;
        }
    }

    /// <summary>A member that catches up with a fixed build would apply a failed command if it got it long before the decision.</summary>
    private void LimitCommits()
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.FailureIsCommittedWithoutDecision)
        {
            return;
        }

#endif
        _member.Emit(new FeatureEffect.StepRaft(new RaftInput.TellCommits { Limit = _member.Rules.Failures.LimitOf }));
    }

    /// <summary>A member that lags never sees the decision if the leader has compacted it. It gets a snapshot instead.</summary>
    private void RestartIfFailedEntryIsReplaced()
    {
        if ((_failed.PausedAt ?? _member.Stopped?.Suspects?.From) <= LogIndex.Min(_recordedSnapshot, _member.Raft.LogBase.Index))
        {
            _member.Restart("the leader's snapshot has replaced the entry that stopped the state machine");
        }
    }

    private void ResumeIfDecided()
    {
        if (_failed.PausedAt is not { } entry || _member.Rules.Failures.Find(entry, entry) is not { } decision)
        {
            return;
        }

        bool isCommitted = decision.Id.Index <= _member.Raft.CommitIndex;
#if RAFT_MUTANTS
        isCommitted |= Protocol.Mutants.Active == Mutant.ResumesBeforeDecisionIsCommitted;
#endif
        if (isCommitted)
        {
            _late.RemoveAll(late => late.Added.Failure is not null && late.Added.Skipped[0] == entry);
            _failed.Resume(decision.Entry);
        }
    }

    /// <summary>Unless it has paused there, the state machine has to start over if it has seen an entry that is skipped.</summary>
    private void CarryOutLate()
    {
        ResumeIfDecided();
        bool awaitsLog = _isBlocked || _failed.PausedAt is not null;
        if (awaitsLog || _awaitedLog)
        {
            _member.AwaitLog(awaitsLog);
            _awaitedLog = awaitsLog;
        }

        // A snapshot that has replaced the decision also covers the entry.
        RaftCore raft = _member.Raft;
        _late.RemoveAll(late => late.Entry.Index > raft.LogBase.Index && raft.TermAt(late.Entry.Index) != late.Entry.Term);
        _late.RemoveAll(late => OutcomeOf(late) == EntryOutcome.Rejected);
        LogIndex stored = LogIndex.Min(raft.CommitIndex, raft.DurableIndex);
        if (_late.Find(late => late.Entry.Index <= stored && OutcomeOf(late) != EntryOutcome.Pending) is { } due)
        {
            _member.Restart(due.Added.Failure is null ? "an operator has skipped an entry" : "the others have skipped a failed command");
        }
        else if (_late.Count > 0 || awaitsLog)
        {
            Watch();
        }

        EntryOutcome? OutcomeOf(RulesLogged late) => late.Added.Failure is null ? null : _failed.OutcomeOf(late.Added.Skipped[0]);
    }

    private void Watch()
    {
        if (!_check.IsRunning)
        {
            _check.Start(_member.Options.HeartbeatInterval);
        }
    }

    private bool TryMarkFailed(EntryRun run, ref SkippedEntry[]? skipped)
    {
        for (LogIndex from = run.From; _member.Rules.Failures.Find(from, run.To) is var (id, entry); from = entry.Index.Next)
        {
            if (id.Index > _member.Raft.CommitIndex)
            {
                return false;
            }

            skipped = [.. skipped ?? [], entry];
        }

        return true;
    }

    private bool TryMark(EntryRun run, ref SkippedEntry[]? skipped)
    {
        foreach ((EntryId id, LogRules decided) in _member.Rules.Unapplied)
        {
            foreach (LogIndex entry in decided.Skipped.Where(run.Contains))
            {
                if (id.Index > _member.Raft.CommitIndex)
                {
                    return false;
                }

                _withheld.Add(entry);
                skipped = [.. skipped ?? [], new(entry, null)];
            }
        }

        return true;
    }
}
