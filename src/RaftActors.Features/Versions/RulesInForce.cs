using RaftActors.Features.Machines;
using RaftActors.Features.Readers;
using RaftActors.Features.Skips;
using RaftActors.Features.Timers;

namespace RaftActors.Features.Versions;

/// <summary>The <see cref="LogRules"/> that the state machine has applied.</summary>
internal sealed class RulesInForce(AppliedState state)
{
    public LogRules Value { get; private set; } = LogRules.None;

    /// <summary>The entry that has raised the version last, since the state machine was created.</summary>
    public LogIndex VersionSince { get; private set; }

    /// <summary>Applies the rules in a batch of no-ops, if any. False if this member cannot follow them, and has stopped.</summary>
    public bool TryApply(EntryBatch batch)
    {
        if (LogRules.Of(batch) is not { } added)
        {
            return true;
        }

        if (added.Skipped.Except(Value.Skipped).ToArray() is [var missed, ..]
            && (added.Failure is null || HasTakenEffect(missed) || MayLackTimer(added)))
        {
            state.Machine.Stop(
                added.Failure is null ? StopCause.Diverged : StopCause.SkippedCommandKept,
                $"this member has applied entry {missed}, which the others skip. If that lasts, run 'raftactors rebuild'");
            return false;
        }

        if (added.Failure is not null)
        {
            Value = Value with { Skipped = Value.Skipped.Remove(added.Skipped[0]) };
            return true;
        }

        RequireSupport(added);
        if (added.Version > Value.Version)
        {
            state.Machine.OnVersionRaised(Value.Version, added.Version, new VersionRaise(batch.LastId, added.Seed));
            VersionSince = batch.LastIndex;
            VersionLogLines.Raised(state, added.Version, VersionSince);
        }

        Adopt(Value.Merge(added), batch.LastIndex);
        return true;
    }

    /// <summary>Takes over the rules of a snapshot, before its state is loaded.</summary>
    public void Restore(LogRules rules, LogIndex snapshot)
    {
        RequireSupport(rules);
        Adopt(rules, snapshot);
    }

    /// <summary>The entry was withheld from the state machine. The decision comes later in the log, and finds it here.</summary>
    public void OnSkipped(SkippedEntry entry)
    {
        if (entry.Failure is null && !Value.Skipped.Contains(entry.Index))
        {
            SkipLogLines.Skipped(state, entry.Index);
        }

        Value = Value.Merge(LogRules.Skip(entry.Index));
    }

    // Of an entry that has left the log, only the comparison of the states can tell.
    private bool HasTakenEffect(LogIndex entry) =>
        state.Tables?.Get<ReaderTable>().Ineffective is not { } ineffective
        || (entry > ineffective.KnownAfter && !ineffective.Contains(entry));

    // A member that rejects a timer's command too late for the decision has removed the timer, which the others keep.
    private bool MayLackTimer(LogRules decision) =>
        SkippedEntry.Of(decision).KeepsTimerUnder(Value) && state.Tables?.Get<TimerTable>().LastRejected >= decision.Skipped[0];

    private void RequireSupport(LogRules rules)
    {
        int version = state.Traits.Version;
        if (rules.Version > version)
        {
            throw state.Machine.NeedsUpgrade($"The stream runs state machine version {rules.Version}; this member has {version}.");
        }

        if (rules.Format > LogRules.CurrentFormat)
        {
            throw state.Machine.NeedsUpgrade($"The stream uses typed format {rules.Format} of a later release of RaftActors.");
        }
    }

    private void Adopt(LogRules rules, LogIndex index)
    {
        Value = rules;
        state.Machine.Adopt(rules);
        state.Post(new RulesApplied(index, rules));
    }
}
