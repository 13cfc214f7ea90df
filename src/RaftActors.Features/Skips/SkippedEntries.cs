using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>On every member: keeps skipped entries from the state machine, by looking ahead in the log.</summary>
internal sealed class SkippedEntries : Feature
{
    private readonly FeatureContext _member;
    private readonly FeatureTimer _check;
    private readonly HashSet<LogIndex> _withheld = [];

    // Decisions that arrived when the state machine had already been given their entry.
    private readonly List<EntryId> _late = [];
    private LogIndex _givenUpTo;
    private LogIndex _recordedSnapshot;

    public SkippedEntries(FeatureContext member) => (_member, _check) = (member, new FeatureTimer(member, ReplayIfNeeded));

    /// <summary>False while the decision about one of the entries is not committed. The host asks again after each input.</summary>
    public bool TryAdmit(EntryRun run, out LogIndex[]? skipped)
    {
        skipped = null;
        if (_member.Rules.MayHaveUnapplied && !TryMark(run, ref skipped))
        {
            Watch();
            return false;
        }

        _givenUpTo = run.To;
        return true;
    }

    public override void Handle(IFeatureInput input)
    {
        if (input is RulesLogged logged && logged.Added.Skipped.Any(entry => entry <= _givenUpTo && !_withheld.Contains(entry)))
        {
            _late.Add(logged.Entry);
            Watch();
        }
        else if (input is SnapshotRecorded recorded)
        {
            _recordedSnapshot = recorded.Index;
            RestartIfFailedEntryIsReplaced();
        }
        else if (input is ApplyStopped)
        {
            RestartIfFailedEntryIsReplaced();
        }
    }

    /// <summary>A member that lags never sees the decision if the leader has compacted it. It gets a snapshot instead.</summary>
    private void RestartIfFailedEntryIsReplaced()
    {
        if (_member.Stopped?.Suspects?.From <= LogIndex.Min(_recordedSnapshot, _member.Raft.LogBase.Index))
        {
            _member.Restart("the leader's snapshot has replaced the entry that stopped the state machine");
        }
    }

    /// <summary>The state machine has to start over if it has seen, and perhaps half applied, an entry that is skipped.</summary>
    private void ReplayIfNeeded()
    {
        // A snapshot that has replaced the decision also covers the entry.
        RaftCore raft = _member.Raft;
        _late.RemoveAll(id => id.Index > raft.LogBase.Index && raft.TermAt(id.Index) != id.Term);
        if (_late.Exists(id => id.Index <= LogIndex.Min(raft.CommitIndex, raft.DurableIndex)))
        {
            _member.Restart("an operator has skipped an entry");
        }
        else if (_late.Count > 0)
        {
            Watch();
        }
    }

    private void Watch()
    {
        if (!_check.IsRunning)
        {
            _check.Start(_member.Options.HeartbeatInterval);
        }
    }

    private bool TryMark(EntryRun run, ref LogIndex[]? skipped)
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
                skipped = [.. skipped ?? [], entry];
            }
        }

        return true;
    }
}
