using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// On a leader whose state machine has failed: finds the later entries, and the due timers, that would fail in the same way. The result is
/// a plain list of indexes, so members of any release and with any code skip the same entries.
/// </summary>
/// <remarks>
/// The failed state machine tries each committed entry once, so a later request continues the search. Due timers are appended first, as
/// they would be by a healthy leader: only an entry can be skipped.
/// </remarks>
internal sealed class SkipSearch(INode node, LeaderTime time, RuleEntries rules, MachineTraits machine, IActorRef stateMachine)
{
    /// <summary>Every snapshot repeats the list.</summary>
    private const int MaxEntries = 10_000;

    private readonly List<LogIndex> _alike = [];
    private LogIndex _triedUpTo;
    private int _others;
    private long? _logTime;
    private long? _dueAt;
    private List<byte[]>? _timers;
    private bool _isTrying;

    private int Limit => Math.Clamp((node.Link.Settings.MaxEntrySize / sizeof(long)) - 4, 1, MaxEntries);

    public void OnTried(EntriesTried tried)
    {
        _alike.AddRange(tried.Alike);
        _others += tried.Others;
        (_isTrying, _logTime, _timers) = (false, tried.Time, tried.Timers);
    }

    /// <summary>Takes the next step. Null until the search has ended.</summary>
    public SkipSelection? Continue(LogIndex failed)
    {
        if (machine.Typed is null)
        {
            return Select(failed, Repetitions(failed), "; a byte state machine cannot try entries, so these are those with the same bytes");
        }

        if (_isTrying || node.Core.CommitIndex < node.Core.LastEntry.Index)
        {
            return null;
        }

        _triedUpTo = LogIndex.Max(_triedUpTo, failed);
        List<ApplyRun> runs = [.. RunsAfter(_triedUpTo)];
        if (runs.Count > 0 || _logTime is null)
        {
            _triedUpTo = runs.Count > 0 ? runs[^1].To : _triedUpTo;
            Try(runs, null);
            return null;
        }

        bool isComplete = _triedUpTo >= node.Core.CommitIndex;
        if (isComplete && machine.IsTimed && _alike.Count + 1 < Limit && !node.Link.Status.IsReadOnly && !AreTimersDone())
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

        if (!time.PrepareAfter(_logTime!.Value))
        {
            return false;
        }

        long now = time.Now();
        if (_timers is null)
        {
            // The same time throughout: on a busy stream, more timers become due all the while.
            Try([], _dueAt ??= now);
            return false;
        }

        ProposedEntry[] entries = [.. _timers.Select(e => new ProposedEntry(EntryKind.Normal, CommandEnvelope.Stamp(e, now, 0, default)))];
        _timers = null;
        node.Step(new RaftInput.Propose(0, entries));
        return false;
    }

    private void Try(List<ApplyRun> runs, long? now)
    {
        _isTrying = true;
        stateMachine.Tell(new TryEntries(runs, now));
    }

    /// <summary>The committed entries, as far as they are in memory and belong to the same state machine version.</summary>
    private IEnumerable<ApplyRun> RunsAfter(LogIndex index)
    {
        while (index < node.Core.CommitIndex && node.Core.BatchAt(index.Next) is { } batch
            && !(LogRules.Of(batch)?.Version > rules.Applied.Version))
        {
            ApplyRun run = new(batch, node.Core.EntryFrom(index.Next), LogIndex.Min(batch.LastIndex, node.Core.CommitIndex), null);
            index = run.To;
            yield return run;
        }
    }

    private IEnumerable<LogIndex> Repetitions(LogIndex failed) =>
        from run in RunsAfter(failed)
        from entry in run.Batch
        where entry.Kind == EntryKind.Normal && entry.Id.Index >= run.From && entry.Id.Index <= run.To
            && node.Core.BatchAt(failed)?[failed].Data.Span.SequenceEqual(entry.Data.Span) == true
        select entry.Id.Index;

    private SkipSelection Select(LogIndex failed, IEnumerable<LogIndex> later, string remark)
    {
        LogIndex[] entries = [failed, .. later.Take(Limit - 1)];
        return new([.. entries], entries.Length == Limit ? $"{remark}; one decision takes at most {Limit} entries" : remark);
    }
}
