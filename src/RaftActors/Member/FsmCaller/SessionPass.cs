using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The session table's decisions about one run of committed entries: which commands the state machine gets, where its replies go, and
/// what the other callers are told. It is begun before the run is applied, and completed afterwards.
/// </summary>
internal sealed class SessionPass(SessionTable table, ResultCache.Part forgotten, int batchSize)
{
    /// <summary>The session table's verdict on each entry, by position in the batch; null for an entry that concerns no session.</summary>
    private readonly SessionVerdict?[] _verdicts = new SessionVerdict?[batchSize];

    /// <summary>
    /// The receiver of each entry's reply, by position in the batch. For a session's command that is applied, it is a
    /// <see cref="RecordedReply"/>, so that the session can store the result.
    /// </summary>
    private readonly IProposalResult?[] _replies = new IProposalResult?[batchSize];

    /// <summary>
    /// By position in the batch: true for a command that the state machine must not get, such as a duplicate or one whose session has
    /// expired.
    /// </summary>
    private readonly bool[] _withheld = new bool[batchSize];

    /// <summary>
    /// The answers for the clients of entries that the sessions answer or refuse themselves, by position in the batch. Null while there is
    /// none, which is usual.
    /// </summary>
    private ProposalAnswer?[]? _unappliedAnswers;

    /// <summary>True if the session table has to see an entry: it is a control entry about sessions, or a command of a session.</summary>
    public static bool Concerns(in LogEntry entry) =>
        entry.Kind == EntryKind.Session || (entry.Kind == EntryKind.Normal && entry.SessionId != 0);

    /// <summary>
    /// Passes a range of committed entries through the session table, in order, before the state machine gets any of them. That opens and
    /// closes sessions, and detects repeated commands. Returns the table's decisions.
    /// </summary>
    /// <exception cref="RaftActorsException">This release cannot read a session entry. Continuing would make members differ.</exception>
    public static SessionPass Begin(SessionTable table, ResultCache.Part forgotten, ApplyRun run)
    {
        SessionPass pass = new(table, forgotten, run.Batch.Count);
        foreach (LogEntry entry in run.Batch)
        {
            if (entry.Id.Index < run.From || entry.Id.Index > run.To)
            {
                continue;
            }

            int position = (int)(entry.Id.Index - run.Batch.FirstIndex);
            pass._replies[position] = run.Results?[position];
            if (entry.Kind == EntryKind.Session)
            {
                pass.ApplyControlEntry(position, entry);
            }
            else if (entry.Kind == EntryKind.Normal && entry.SessionId != 0)
            {
                pass.DecideCommand(position, entry);
            }
        }

        return pass;
    }

    /// <summary>
    /// Returns the commands that the state machine gets of this run, or of a part of it; null if the sessions withhold all of them.
    /// <paramref name="commands"/> is their number including the withheld ones.
    /// </summary>
    public CommittedEntries? Admitted(ApplyRun run, int commands)
    {
        int withheld = _withheld.AsSpan((int)(run.From - run.Batch.FirstIndex), run.Entries).Count(true);
        if (commands == withheld)
        {
            return null;
        }

        return new CommittedEntries(
            run.Batch, run.From, run.To, commands - withheld, _replies, run.Batch.FirstIndex, withheld == 0 ? null : _withheld);
    }

    /// <summary>
    /// After a run or a part of it is applied, stores each command's result in its session, and prepares the answers for the withheld
    /// commands. Those are added to <paramref name="ineffective"/>, so that replays and subscriptions leave them out too.
    /// </summary>
    public void Complete(ApplyRun run, IneffectiveEntries? ineffective = null, ICoreWatcher? watcher = null)
    {
        for (LogIndex index = run.From; index <= run.To; index = index.Next)
        {
            int position = (int)(index - run.Batch.FirstIndex);
            if (_verdicts[position] is not { } verdict)
            {
                continue;
            }

            if (verdict.Decision == SessionDecision.Apply)
            {
                table.Complete(verdict.Result!, ((RecordedReply)_replies[position]!).Result);
            }
            else if (run.Waiters is not null && AnswerFor(verdict) is { } answer)
            {
                _unappliedAnswers ??= new ProposalAnswer?[run.Batch.Count];
                _unappliedAnswers[position] = answer;
            }

            if (_withheld[position] && ineffective is not null)
            {
                ineffective.Add(index);
            }

            watcher?.OnSession(run.Batch[index], verdict);
        }
    }

    /// <summary>
    /// Sends the answers that <see cref="Complete"/> has prepared to the clients of entries that the state machine did not get.
    /// </summary>
    public void AnswerUnapplied(ApplyRun run)
    {
        for (LogIndex index = run.From; _unappliedAnswers is not null && index <= run.To; index = index.Next)
        {
            if (_unappliedAnswers[index - run.Batch.FirstIndex] is { } answer)
            {
                run.Waiters![index - run.Batch.FirstIndex].Answer(answer);
            }
        }
    }

    /// <summary>
    /// Returns the client's answer to an entry that the session table has stopped: the first result for a duplicate, or a refusal. Null if
    /// the entry gets the ordinary answer.
    /// </summary>
    private ProposalAnswer? AnswerFor(SessionVerdict verdict) => verdict.Decision switch
    {
        SessionDecision.Duplicate => AnswerToDuplicate(verdict.Result!),
        SessionDecision.NoSession => new ProposalRefused(
            RefusalCode.SessionExpired,
            "there is no such session: it expired, was closed, or was evicted by a newer one (max-sessions)"),
        SessionDecision.SerialTooOld => new ProposalRefused(
            RefusalCode.SessionSerialTooOld,
            "the serial is below what the session remembers (max-session-results), so it may have been applied before"),
        _ => null,
    };

    /// <summary>
    /// Answers a repeated command with the result of its first application. A result that was too large for the session is looked up in the
    /// node's cache. If it is gone, the refusal says that the command was applied.
    /// </summary>
    private ProposalAnswer AnswerToDuplicate(RememberedResult first)
    {
        ReadOnlyMemory<byte>? result = first.IsForgotten ? forgotten.Find(first.Id) : first.Result;
        if (result is { } reply)
        {
            return new ProposalCommitted(first.Id.Index, first.Id.Term, reply);
        }

        return new ProposalRefused(
            RefusalCode.SessionResultForgotten,
            $"the command was applied before, as entry {first.Id.Index}. Its result was too large to store (max-session-result-bytes), "
            + "and is no longer in the leader's memory");
    }

    /// <summary>
    /// Asks the session table whether a session's command is applied. If so, its reply will be recorded; otherwise it is withheld from the
    /// state machine.
    /// </summary>
    private void DecideCommand(int position, in LogEntry entry)
    {
        SessionVerdict verdict = table.Begin(entry.Id, entry.SessionId, entry.SessionSerial);
        _verdicts[position] = verdict;
        if (verdict.Decision == SessionDecision.Apply)
        {
            _replies[position] = new RecordedReply(_replies[position]);
        }
        else
        {
            _withheld[position] = true;
        }
    }

    /// <summary>
    /// Applies a control entry, such as one that opens or closes a session, to the session table. The reply to an opening tells the client
    /// the session's limits. Throws if this release cannot decode the entry.
    /// </summary>
    private void ApplyControlEntry(int position, in LogEntry entry)
    {
        if (!SessionControl.TryDecode(entry.Data.Span, out SessionControl? control))
        {
            throw new RaftActorsException($"Entry {entry.Id.Index} says something about sessions that this version does not know.");
        }

        _verdicts[position] = table.Control(entry.Id.Index, control);
        if (control is { Operation: SessionOperation.Open, Limits: { } limits })
        {
            _replies[position]?.SetResult(SessionGrant.Encode(limits), 0);
        }
    }

    /// <summary>
    /// Records the state machine's reply to a session's command, and passes it to the client if one waits here. Every member records it,
    /// because a member that leads later has to answer a retry with it.
    /// </summary>
    private sealed class RecordedReply(IProposalResult? waiter) : IProposalResult
    {
        /// <summary>The reply that the state machine has given; empty if it gave none.</summary>
        public ReadOnlyMemory<byte> Result { get; private set; }

        /// <summary>
        /// How often this receiver was reused for another entry, by which a pooled one recognizes a late reply. Always 0, because this
        /// object is never reused.
        /// </summary>
        public int ReuseCount => 0;

        /// <summary>Keeps the reply for the session table, and passes it on to the waiting client, if there is one.</summary>
        public void SetResult(ReadOnlyMemory<byte> result, int reuseCount)
        {
            Result = result;
            waiter?.SetResult(result, waiter.ReuseCount);
        }
    }
}
