using RaftActors.Features.Commands;
using RaftActors.Features.Time;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>
/// On a leader whose state machine has failed: finds the later entries, and the due timers, that would fail in the same way. The result is
/// a plain list of indexes, so members of any release and with any code skip the same entries.
/// </summary>
/// <remarks>
/// The failed state machine tries each committed entry once, so a later request continues the search. Due timers are appended first, as
/// they would be by a healthy leader: only an entry can be skipped.
/// </remarks>
internal sealed class SkipSearch(FeatureContext member)
{
    /// <summary>Every snapshot repeats the list.</summary>
    private const int MaxEntries = 10_000;

    private readonly LeaderTime _time = member.Get<LeaderTime>();
    private readonly List<LogIndex> _alike = [];
    private LogIndex _triedUpTo;
    private int _others;
    private long? _logTime;
    private long? _dueAt;
    private List<byte[]>? _timers;
    private bool _isTrying;

    private int Limit => Math.Clamp((member.Options.MaxEntrySize / sizeof(long)) - 4, 1, MaxEntries);

    public void OnTried(EntriesTried tried)
    {
        _alike.AddRange(tried.Alike);
        _others += tried.Others;
        (_isTrying, _logTime, _timers) = (false, tried.Time, tried.Timers);
    }

    /// <summary>Takes the next step. Null until the search has ended.</summary>
    public SkipSelection? Continue(LogIndex failed)
    {
        if (!member.Machine.IsTyped)
        {
            return Select(failed, Repetitions(failed), "; a byte state machine cannot try entries, so these are those with the same bytes");
        }

        if (member.Stopped is null)
        {
            return Select(failed, Repetitions(failed), "; a state machine that hangs cannot try entries, so these are the equal commands");
        }

        if (member.Stopped.AwaitsRebuild)
        {
            return Select(failed, Repetitions(failed), "; the leader has no state to try entries on, so these are the equal commands");
        }

        if (member.Stopped.HasKilled)
        {
            return Select(failed, Repetitions(failed), "; trying entries could kill the process, so these are the equal commands");
        }

        if (_isTrying || member.Raft.CommitIndex < member.Raft.LastEntry.Index)
        {
            return null;
        }

        _triedUpTo = LogIndex.Max(_triedUpTo, failed);
        List<EntryRun> runs = [.. RunsAfter(_triedUpTo)];
        if (runs.Count > 0 || _logTime is null)
        {
            _triedUpTo = runs.Count > 0 ? runs[^1].To : _triedUpTo;
            Try(runs, null);
            return null;
        }

        bool isComplete = _triedUpTo >= member.Raft.CommitIndex;
        if (isComplete && member.Machine.IsTimed && _alike.Count + 1 < Limit && !member.Conditions.IsReadOnly && !AreTimersDone())
        {
            return null;
        }

        (_dueAt, _timers) = (null, null);
        string others = _others == 0 ? string.Empty : $"; {_others} more fail with another exception, and are not included";
        return Select(failed, _alike, isComplete ? others : $"{others}; the entries after {_triedUpTo} could not be tried");
    }

    /// <summary>Asks for the next due timers, or appends them. True if there are no more.</summary>
    private bool AreTimersDone()
    {
        if (_timers is [])
        {
            return true;
        }

        if (!_time.PrepareAfter(_logTime!.Value))
        {
            return false;
        }

        long now = _time.Now();
        if (_timers is null)
        {
            // The same time throughout: on a busy stream, more timers become due all the while.
            Try([], _dueAt ??= now);
            return false;
        }

        member.Append(this, TimerFiring.Stamp(_timers, now, member));
        _timers = null;
        return false;
    }

    private void Try(List<EntryRun> runs, long? now)
    {
        _isTrying = true;
        member.AskMachine(new TryEntries(runs, now));
    }

    /// <summary>The committed entries, as far as they are in memory and belong to the same state machine version.</summary>
    private IEnumerable<EntryRun> RunsAfter(LogIndex index)
    {
        while (index < member.Raft.CommitIndex && member.Raft.BatchAt(index.Next) is { } batch
            && !(LogRules.Of(batch)?.Version > member.Rules.Applied.Version))
        {
            EntryRun run = new(batch, member.Raft.EntryFrom(index.Next), LogIndex.Min(batch.LastIndex, member.Raft.CommitIndex));
            index = run.To;
            yield return run;
        }
    }

    private IEnumerable<LogIndex> Repetitions(LogIndex failed) =>
        from run in RunsAfter(failed)
        from entry in run.Batch
        where entry.Kind == EntryKind.Normal && run.Contains(entry.Id.Index)
            && member.Raft.BatchAt(failed) is { } first && CommandOf(first[failed]).SequenceEqual(CommandOf(entry))
        select entry.Id.Index;

    private ReadOnlySpan<byte> CommandOf(LogEntry entry) =>
        (member.Machine.IsTyped && CommandEnvelope.TryRead(entry.Data) is { } envelope ? envelope.Command : entry.Data).Span;

    private SkipSelection Select(LogIndex failed, IEnumerable<LogIndex> later, string remark)
    {
        LogIndex[] entries = [failed, .. later.Take(Limit - 1)];
        return new([.. entries], entries.Length == Limit ? $"{remark}; one decision takes at most {Limit} entries" : remark);
    }
}
