using RaftActors.Features.Comparison;
using RaftActors.Features.Migrations;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>
/// The queue of committed entries for the state machine, and what the node knows about the condition of the state. The state machine gets
/// at most a window of entries at a time, and makes room by reporting what it has applied. Runs in the node's actor.
/// </summary>
internal sealed class Applying(int window, IWaitingCallers proposals)
{
    /// <summary>The runs of committed entries that have not been sent to the state machine yet, in log order.</summary>
    private readonly Queue<ApplyRun> _waiting = new();

    /// <summary>The runs that were sent to the state machine and are not reported as applied yet, in log order.</summary>
    private readonly Queue<ApplyRun> _inFlight = new();

    /// <summary>
    /// How many entries the state machine has been sent and has not reported as applied. The apply window limits this number.
    /// </summary>
    private int _inFlightEntries;

    /// <summary>The state machine's report that it has stopped applying; null while it runs.</summary>
    private ApplyFailed? _stopped;

    /// <summary>
    /// The encoded size in bytes of the batches that were applied since the node started. Its growth helps to decide when a snapshot is
    /// due.
    /// </summary>
    public long AppliedBytes { get; private set; }

    /// <summary>
    /// Why the state must not be served or saved: the state machine has stopped, or had diverged before the start. Null while the state is
    /// usable.
    /// </summary>
    public string? Failure => _stopped?.Reason ?? WhyDivergedAtStart;

    /// <summary>The health value to report while <see cref="Failure"/> is set. Meaningless otherwise.</summary>
    public StreamHealth FailureHealth => _stopped?.Health ?? StreamHealth.Diverged;

    /// <summary>The first of the entries of which one has stopped the state machine; null if it runs, or no entry is to blame.</summary>
    public LogIndex? Suspect => _stopped?.Suspects?.From;

    /// <summary>
    /// True once the state machine has stopped applying entries. False for a state that was merely found to differ from the others' before
    /// the start (<see cref="WhyDivergedAtStart"/>): that is still kept up to date, so that it can be compared.
    /// </summary>
    public bool HasStopped => _stopped is not null;

    /// <summary>
    /// Set if the member has started with a state that an earlier comparison found to differ from the others'. The text explains that
    /// finding.
    /// </summary>
    public string? WhyDivergedAtStart { get; set; }

    /// <summary>
    /// The latest word on a dispute about the state, which the member's health reports: no majority agrees on one, or the same code is
    /// known to replay this member's log differently. Null before the first.
    /// </summary>
    public ShowDispute? Dispute { get; set; }

    /// <summary>
    /// Describes how the members' states differ if no majority agrees on one; null otherwise. A setting can make the member refuse writes
    /// meanwhile.
    /// </summary>
    public string? WhyNoMajority => Dispute is { LacksMajority: true } ? Dispute.Reason : null;

    /// <summary>
    /// Set while a state that was replayed after a restart has not been checked yet; the text says so. Until then the member is not ready,
    /// and takes no snapshot.
    /// </summary>
    public string? WhyUnchecked { get; set; }

    /// <summary>
    /// Set if the state has not been compared with the other members' for a long time. The member's health reports the text.
    /// </summary>
    public string? WhyUncompared { get; set; }

    /// <summary>
    /// Set if the last snapshot did not read back as it was saved, with the explanation. Null again once a snapshot succeeds.
    /// </summary>
    public string? SnapshotMismatch { get; set; }

    /// <summary>
    /// This member's part in migrating the state to a new version, which has an <c>Attempt</c> while a migration runs. Null until the node
    /// has started.
    /// </summary>
    public OwnMigration? Migration { get; set; }

    /// <summary>
    /// Answers reads from the state before a migration, while the migration occupies the state machine. Null unless a migration runs and
    /// that state can be read.
    /// </summary>
    public StandIn? StandIn { get; set; }

    /// <summary>
    /// True if a migration keeps the member from applying commands, while reads are still answered from the state before it. The member's
    /// lack of progress is then expected.
    /// </summary>
    public bool ServesBesideMigration => StandIn is { CanAnswer: true } && Migration is { HoldsCommands: true };

    /// <summary>True if the state machine's actor has ended, so that nothing sent to it would be answered.</summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// True if the state machine has entries that it has not reported as applied yet. Their callers may already have the results.
    /// </summary>
    public bool IsApplying => _inFlight.Count > 0;

    /// <summary>
    /// The last index that the stopped state machine has applied; null if it still runs, or that index is not known exactly.
    /// </summary>
    private LogIndex? ExactAppliedIndex => _stopped is { IsExact: true } ? _stopped.Applied : null;

    /// <summary>
    /// True if the state machine may be sent more entries. A running migration may exceed the window: it reports no progress until it gets
    /// an entry that keeps or undoes it, so the window must not hold that entry back.
    /// </summary>
    private bool HasRoom => _inFlightEntries < window || (Migration?.Attempt is { } attempt && IsUndecided(attempt));

    /// <summary>
    /// True if the state machine has stopped before its state reached this index. That happens when it cannot load the state with which
    /// the member has started, although the core counts that state's entries as applied.
    /// </summary>
    public bool HasStoppedBefore(LogIndex index) => _stopped?.Applied < index;

    /// <summary>
    /// Queues newly committed entries as one run for each batch, together with the callers that wait for their results. If the state
    /// machine has stopped, those callers are answered at once instead.
    /// </summary>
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
                run.Abandon("the entry is committed, but the state machine has failed and its result is unknown", ExactAppliedIndex);
            }
        }
    }

    /// <summary>Takes as many waiting runs as the window allows, and counts them as sent to the state machine.</summary>
    /// <param name="admit">Marks the skipped entries of a run, or returns null while the run has to wait.</param>
    /// <returns>The message for the state machine; null if no run may be sent now.</returns>
    public ApplyRuns? TakeNext(Func<ApplyRun, ApplyRun?>? admit = null)
    {
        if (_waiting.Count == 0 || !HasRoom)
        {
            return null;
        }

        List<ApplyRun> runs = [];
        while (HasRoom && _waiting.TryPeek(out ApplyRun? next))
        {
            ApplyRun? run = admit is null ? next : admit(next);
            if (run is null)
            {
                break;
            }

            _waiting.Dequeue();
            _inFlightEntries += run.Entries;
            _inFlight.Enqueue(run);
            runs.Add(run);
        }

        return runs.Count == 0 ? null : new ApplyRuns(runs);
    }

    /// <summary>
    /// Removes the runs that the state machine has applied up to this index, which makes room in the window. When a run ends its batch, the
    /// proposals of that batch are released.
    /// </summary>
    public void OnApplied(LogIndex index)
    {
        while (_inFlight.TryPeek(out ApplyRun? run) && run.To <= index)
        {
            _inFlightEntries -= run.Entries;
            AppliedBytes += run.Batch.Encoded.Length;
            _inFlight.Dequeue();
            if (run.Waiters is { } waiters && run.To == run.Batch.FirstIndex + (waiters.Length - 1))
            {
                proposals.Applied(waiters);
            }
        }
    }

    /// <summary>
    /// Drops the waiting entries, because the leader's snapshot replaces them. Their callers are told that the result is unknown.
    /// </summary>
    public void SkipToSnapshot()
    {
        foreach (ApplyRun run in _waiting)
        {
            run.Abandon("the entry came with a snapshot, and its result is unknown");
        }

        _waiting.Clear();
    }

    /// <summary>
    /// Records that the state machine has stopped, drops all queued entries, and answers the callers that wait for their results.
    /// </summary>
    public void OnFailed(ApplyFailed failed)
    {
        _stopped = failed;
        foreach (ApplyRun run in _inFlight.Concat(_waiting))
        {
            run.Abandon("the entry is committed, but the state machine failed and its result is unknown", ExactAppliedIndex);
        }

        _inFlight.Clear();
        _waiting.Clear();
        _inFlightEntries = 0;
    }

    /// <summary>
    /// True if the state machine has not been sent an entry yet that decides whether the result of this migration, which runs in advance of
    /// its log entry, is kept or undone.
    /// </summary>
    private bool IsUndecided(MigrationAttempt attempt) => _inFlight.All(run => attempt.IsKeptBy(run.Batch) is null);
}
