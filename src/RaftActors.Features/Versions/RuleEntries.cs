using RaftActors.Features.Answers;
using RaftActors.Features.Skips;

namespace RaftActors.Features.Versions;

/// <summary>
/// The <see cref="LogRules"/> in this member's log, applied or not. They are collected as entries are recovered and appended, because the
/// decision to skip an entry comes after that entry in the log.
/// </summary>
internal sealed class RuleEntries
{
    private readonly List<(EntryId Id, LogRules Rules)> _entries = [];
    private RaftCore _raft = null!;

    /// <summary>They change no rule, and are in none of the other members.</summary>
    public FailureDecisions Failures { get; } = new();

    public LoggedLimits Limits { get; } = new();

    /// <summary>What the state machine has applied, or loaded from a snapshot.</summary>
    public LogRules Applied { get; private set; } = LogRules.None;

    /// <summary>What holds for an entry that is appended now: if that entry commits, so does everything before it.</summary>
    public LogRules AtEnd => _entries.Count == 0 ? Applied : Unapplied.Aggregate(Applied, static (all, e) => all.Merge(e.Rules));

    /// <summary>The stream has no commands, no snapshot and no rules yet.</summary>
    public bool IsBlank => LastCommand == LogIndex.Zero && _raft.Snapshot is null && AtEnd.IsNone;

    /// <summary>A copy of the log that ends here has the decision about each of its commands that is skipped.</summary>
    public LogIndex DecidedUpTo => Failures.CutAtOrBefore(
        Unapplied.SelectMany(e => e.Rules.Skipped).Select(entry => entry.Previous).Append(_raft.AppliedIndex).Min());

    /// <summary>No later entry is a command or changes the rules.</summary>
    public LogIndex LastChange { get; private set; }

    /// <summary>The command that was appended last. Another leader may have replaced it since.</summary>
    public LogIndex LastCommand { get; private set; }

    public bool MayHaveUnapplied => _entries.Count > 0;

    /// <summary>Without entries that another leader or a snapshot has replaced.</summary>
    public IEnumerable<(EntryId Id, LogRules Rules)> Unapplied => _entries.Where(e => _raft.TermAt(e.Id.Index) == e.Id.Term);

    public static bool HasCommands(EntryBatch batch)
    {
        foreach (LogEntry entry in batch)
        {
            if (entry.Kind == EntryKind.Normal)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The journal has been read. Until then, only <see cref="OnAppended"/> may be used.</summary>
    public void Attach(RaftCore raft)
    {
        _raft = raft;
        Failures.Attach(raft);
        Limits.Attach(raft);
    }

    /// <summary>The log holds a decision to skip this entry, committed or not.</summary>
    public bool Skips(LogIndex entry) => Failures.Find(entry, entry) is not null || AtEnd.Skipped.Contains(entry);

    /// <summary>Returns the rules that the batch adds, if any.</summary>
    public LogRules? OnAppended(EntryBatch batch)
    {
        (bool hasCommands, LogRules? rules) = (HasCommands(batch), LogRules.Of(batch));
        LastCommand = hasCommands ? batch.LastIndex : LastCommand;
#if RAFT_MUTANTS
        hasCommands &= Protocol.Mutants.Active != Mutant.CommandsPassMigration;
#endif
        LastChange = hasCommands || rules is not null ? batch.LastIndex : LogIndex.Min(LastChange, batch.FirstIndex.Previous);
        Failures.OnAppended(batch);
        Limits.OnAppended(batch);
        if (rules is { Failure: not null })
        {
            Failures.Add(batch.LastId, SkippedEntry.Of(rules));
        }
        else if (rules is not null)
        {
            _entries.Add((batch.LastId, rules));
        }

        return rules;
    }

    public void OnApplied(LogIndex index, LogRules rules)
    {
        Applied = rules;
        _entries.RemoveAll(e => e.Id.Index <= index);
    }
}
