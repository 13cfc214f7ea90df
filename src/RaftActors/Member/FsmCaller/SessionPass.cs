using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The session table's decisions about one run of committed entries: which commands the state machine gets, where its replies go, and
/// what the other callers are told. It is begun before the run is applied, and completed afterwards.
/// </summary>
internal sealed class SessionPass(SessionTable table, ResultCache.Part forgotten, int batchSize)
{
    private readonly SessionVerdict?[] _verdicts = new SessionVerdict?[batchSize];
    private readonly IProposalResult?[] _replies = new IProposalResult?[batchSize];
    private readonly bool[] _skipped = new bool[batchSize];

    // By position in the batch: the answers to entries that the state machine did not get. Mostly null.
    private ProposalAnswer?[]? _unapplied;

    /// <summary>True when <paramref name="entry"/> has to do with a session.</summary>
    public static bool Concerns(in LogEntry entry) => entry.Kind == EntryKind.Session || (entry.Kind == EntryKind.Normal && entry.SessionId != 0);

    /// <summary>Goes through a run that has such entries, in order.</summary>
    /// <exception cref="RaftActorsException">An entry about sessions that this version cannot read: going on would make the members differ.</exception>
    public static SessionPass Begin(SessionTable table, ResultCache.Part forgotten, ApplyRun run, bool allowsCurrentFormat)
    {
        SessionPass pass = new(table, forgotten, run.Batch.Count);
        foreach (LogEntry entry in run.Batch)
        {
            if (entry.Id.Index < run.From || entry.Id.Index > run.To)
            {
                continue;
            }

            int at = (int)(entry.Id.Index - run.Batch.FirstIndex);
            pass._replies[at] = run.Results?[at];
            if (entry.Kind == EntryKind.Session)
            {
                pass._verdicts[at] = SessionControl.TryDecode(entry.Data.Span, out SessionControl? control)
                    ? table.Control(entry.Id.Index, control)
                    : throw new RaftActorsException($"Entry {entry.Id.Index} says something about sessions that this version does not know.");
                pass.Grant(at, control, allowsCurrentFormat);
            }
            else if (entry.Kind == EntryKind.Normal && entry.SessionId != 0)
            {
                pass.Begin(at, entry);
            }
        }

        return pass;
    }

    /// <summary>The commands that the state machine gets of this run, or of a part of it; null if there are none.</summary>
    public CommittedEntries? Admitted(ApplyRun run, int users)
    {
        int skipped = _skipped.AsSpan((int)(run.From - run.Batch.FirstIndex), run.Entries).Count(true);
        return users == skipped
            ? null
            : new CommittedEntries(run.Batch, run.From, run.To, users - skipped, _replies, run.Batch.FirstIndex, skipped == 0 ? null : _skipped);
    }

    /// <summary>Stores the results of an applied run, or of a part of it, and notes the commands that the sessions have withheld.</summary>
    public void Complete(ApplyRun run, IneffectiveEntries? ineffective = null, ICoreWatcher? watcher = null)
    {
        for (LogIndex index = run.From; index <= run.To; index = index.Next)
        {
            int at = (int)(index - run.Batch.FirstIndex);
            if (_verdicts[at] is not { } verdict)
            {
                continue;
            }

            if (verdict.Decision == SessionDecision.Apply)
            {
                table.Complete(verdict.Result!, ((Reply)_replies[at]!).Result);
            }
            else if (run.Waiters is not null && Answer(verdict) is { } answer)
            {
                (_unapplied ??= new ProposalAnswer?[run.Batch.Count])[at] = answer;
            }

            if (_skipped[at] && ineffective is not null)
            {
                ineffective.Add(index);
            }

            watcher?.OnSession(run.Batch[index], verdict);
        }
    }

    /// <summary>After <see cref="Complete"/>: answers those who wait for an entry that the state machine did not get.</summary>
    public void AnswerUnapplied(ApplyRun run)
    {
        for (LogIndex index = run.From; _unapplied is not null && index <= run.To; index = index.Next)
        {
            if (_unapplied[index - run.Batch.FirstIndex] is { } answer)
            {
                run.Waiters![index - run.Batch.FirstIndex].Answer(answer);
            }
        }
    }

    private ProposalAnswer? Answer(SessionVerdict verdict) => verdict.Decision switch
    {
        SessionDecision.Duplicate => AnswerAgain(verdict.Result!),
        SessionDecision.NoSession => new ProposalRefused(
            RefusalCode.SessionExpired,
            "there is no such session: it expired, was closed, or was evicted by a newer one (max-sessions)"),
        SessionDecision.SerialTooOld => new ProposalRefused(
            RefusalCode.SessionSerialTooOld,
            "the serial is below what the session remembers (max-session-results), so it may have been applied before"),
        _ => null,
    };

    private ProposalAnswer AnswerAgain(RememberedResult first) => (first.IsForgotten ? forgotten.Find(first.Id) : first.Result) is { } reply
        ? new ProposalCommitted(first.Id.Index, first.Id.Term, reply)
        : new ProposalRefused(
            RefusalCode.SessionResultForgotten,
            $"the command was applied before, as entry {first.Id.Index}. Its result was too large to store (max-session-result-bytes), "
            + "and is no longer in the leader's memory");

    private void Begin(int at, in LogEntry entry)
    {
        SessionVerdict verdict = table.Begin(entry.Id, entry.SessionId, entry.SessionSerial);
        _verdicts[at] = verdict;
        if (verdict.Decision == SessionDecision.Apply)
        {
            _replies[at] = new Reply(_replies[at]);
        }
        else
        {
            _skipped[at] = true;
        }
    }

    private void Grant(int at, SessionControl control, bool allowsCurrentFormat)
    {
        if (control is { Operation: SessionOperation.Open, Limits: { } limits })
        {
            _replies[at]?.SetResult(SessionGrant.Encode(limits, allowsCurrentFormat), 0);
        }
    }

    /// <summary>Takes the state machine's reply on every member, whether somebody waits here or not: a member that leads later must know it.</summary>
    private sealed class Reply(IProposalResult? waiter) : IProposalResult
    {
        public ReadOnlyMemory<byte> Result { get; private set; }

        public int Life => 0;

        public void SetResult(ReadOnlyMemory<byte> result, int life)
        {
            Result = result;
            waiter?.SetResult(result, waiter.Life);
        }
    }
}
