using RaftActors.Internal.Clients;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>On every member: keeps skipped entries from the state machine, by looking ahead in the log.</summary>
internal sealed class SkippedEntries(INode node, RuleEntries rules)
{
    private readonly HashSet<LogIndex> _withheld = [];

    // Decisions that arrived when the state machine had already been given their entry.
    private readonly List<EntryId> _late = [];
    private LogIndex _givenUpTo;

    /// <summary>The run with its skipped entries marked; null while the decision about one of them is not committed.</summary>
    public ApplyRun? Admit(ApplyRun run)
    {
        if (rules.MayHaveUnapplied && !TryMark(ref run))
        {
            Watch();
            return null;
        }

        _givenUpTo = run.To;
        return run;
    }

    public void OnAppended(EntryId id, LogRules added)
    {
        if (added.Skipped.Any(entry => entry <= _givenUpTo && !_withheld.Contains(entry)))
        {
            _late.Add(id);
            Watch();
        }
    }

    /// <summary>True when the state machine has to start over: it has seen, and perhaps half applied, an entry that is skipped.</summary>
    public bool NeedsReplay()
    {
        // A snapshot that has replaced the decision also covers the entry.
        RaftCore core = node.Core;
        _late.RemoveAll(id => id.Index > core.LogBase.Index && core.TermAt(id.Index) != id.Term);
        if (_late.Count > 0)
        {
            Watch();
        }

        return _late.Exists(id => id.Index <= LogIndex.Min(core.CommitIndex, core.DurableIndex));
    }

    private void Watch()
    {
        if (!node.Timers.IsTimerActive(ReplicaTimer.Skips))
        {
            ReplicaTimer.Skips.Start(node, node.Link.Settings.HeartbeatInterval);
        }
    }

    private bool TryMark(ref ApplyRun run)
    {
        foreach ((EntryId id, LogRules decided) in rules.Unapplied)
        {
            foreach (LogIndex entry in decided.Skipped)
            {
                if (entry < run.From || entry > run.To)
                {
                    continue;
                }

                if (id.Index > node.Core.CommitIndex)
                {
                    return false;
                }

                _withheld.Add(entry);
                run = run with { Skipped = [.. run.Skipped ?? [], entry] };
            }
        }

        return true;
    }
}
