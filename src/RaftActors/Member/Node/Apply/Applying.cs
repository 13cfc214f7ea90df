using RaftActors.Features.Migrations;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>
/// Committed entries on their way to the state machine, and how far it has come. The state machine's actor gets as much as a window allows,
/// and asks for more by reporting what it has applied.
/// </summary>
internal sealed class Applying(int window, IWaitingCallers proposals)
{
    private readonly Queue<ApplyRun> _waiting = new();
    private readonly Queue<ApplyRun> _given = new();
    private int _givenEntries;

    // The report of the state machine's actor that its mode is Failed; null until then.
    private ApplyFailed? _stopped;

    /// <summary>The size of all entries that were applied since the node started.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>Why the state must not be served or saved; null while it may.</summary>
    public string? Failure => _stopped?.Reason ?? Doubt;

    /// <summary>The health that goes with <see cref="Failure"/>.</summary>
    public StreamHealth FailureHealth => _stopped?.Health ?? StreamHealth.Diverged;

    /// <summary>Nothing is applied any more. A state that is only in doubt is still kept up to date, so that it can be compared.</summary>
    public bool HasStopped => _stopped is not null;

    /// <summary>Set if the member has started with a state that was found diverged. It says why.</summary>
    public string? Doubt { get; set; }

    /// <summary>The members' states differ, and no majority agrees.</summary>
    public string? Dispute { get; set; }

    /// <summary>The state has been replayed after a restart, and is neither ready nor saved until that has been checked.</summary>
    public string? WhyUnchecked { get; set; }

    /// <summary>The state has not been compared with the other members' for long.</summary>
    public string? WhyUncompared { get; set; }

    /// <summary>Why the last snapshot did not read back as it was saved.</summary>
    public string? SnapshotMismatch { get; set; }

    /// <summary>This member's part in a migration. Null until the node has started.</summary>
    public OwnMigration? Migration { get; set; }

    /// <summary>Answers reads during a migration. Null unless one is open, and the state before it can be read.</summary>
    public StandIn? StandIn { get; set; }

    /// <summary>Nothing is applied because of a migration, but that does not keep the member from answering reads.</summary>
    public bool ServesBesideMigration => StandIn is { CanAnswer: true } && Migration is { HoldsCommands: true };

    /// <summary>The state machine's actor is gone: it answers nobody.</summary>
    public bool HasEnded { get; set; }

    /// <summary>The state machine's actor has entries that it has not reported yet. Their callers may already have the results.</summary>
    public bool IsApplying => _given.Count > 0;

    private LogIndex? AppliedExactly => _stopped is { IsExact: true } ? _stopped.Applied : null;

    // An open migration reports no entry until it has one that keeps or undoes it, so the window must not hold that one back.
    private bool HasRoom => _givenEntries < window || (Migration?.Attempt is { } attempt && IsUndecided(attempt));

    /// <summary>Queues committed entries. After a failure, it answers their callers instead.</summary>
    public void Add(Effect.Commit commit)
    {
        for (int i = 0; i < commit.Batches.Count; i++)
        {
            EntryBatch batch = commit.Batches[i];
            LogIndex from = LogIndex.Max(batch.FirstEntryIndex, commit.First);
            LogIndex to = LogIndex.Min(batch.LastIndex, commit.Last);
            ApplyRun run = new(batch, from, to, proposals.Commit(batch, to)) { Results = proposals.Search(batch, from, to) };
            if (!HasStopped)
            {
                _waiting.Enqueue(run);
            }
            else
            {
                run.Abandon("the entry is committed, but the state machine has failed and its result is unknown", AppliedExactly);
            }
        }
    }

    /// <summary>The next entries for the state machine's actor; null if none wait, or the window is full.</summary>
    /// <param name="admit">Marks the skipped entries of a run, or returns null while the run has to wait.</param>
    public ApplyRuns? TakeNext(Func<ApplyRun, ApplyRun?>? admit = null)
    {
        if (_waiting.Count == 0 || !HasRoom)
        {
            return null;
        }

        List<ApplyRun> runs = [];
        while (HasRoom && _waiting.TryPeek(out ApplyRun? next) && (admit is null ? next : admit(next)) is { } run)
        {
            _waiting.Dequeue();
            _givenEntries += run.Entries;
            _given.Enqueue(run);
            runs.Add(run);
        }

        return runs.Count == 0 ? null : new ApplyRuns(runs);
    }

    /// <summary>The state machine has applied everything up to here.</summary>
    public void OnApplied(LogIndex index)
    {
        while (_given.TryPeek(out ApplyRun? run) && run.To <= index)
        {
            _givenEntries -= run.Entries;
            AppliedBytes += run.Batch.Encoded.Length;
            _given.Dequeue();
            if (run.Waiters is { } waiters && run.To == run.Batch.FirstIndex + (waiters.Length - 1))
            {
                proposals.Applied(waiters);
            }
        }
    }

    /// <summary>Drops the waiting entries, because the leader's snapshot replaces them.</summary>
    public void SkipToSnapshot()
    {
        foreach (ApplyRun run in _waiting)
        {
            run.Abandon("the entry came with a snapshot, and its result is unknown");
        }

        _waiting.Clear();
    }

    /// <summary>Nothing is applied any more. Clients that wait for a result are told so.</summary>
    public void OnFailed(ApplyFailed failed)
    {
        _stopped = failed;
        foreach (ApplyRun run in _given.Concat(_waiting))
        {
            run.Abandon("the entry is committed, but the state machine failed and its result is unknown", AppliedExactly);
        }

        _given.Clear();
        _waiting.Clear();
        _givenEntries = 0;
    }

    private bool IsUndecided(MigrationAttempt attempt) => _given.All(run => attempt.IsKeptBy(run.Batch) is null);
}
