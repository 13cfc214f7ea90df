using RaftActors.Features.Answers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Answers the callers of applied entries, through an <see cref="AnswerGate"/> that the node controls. Thread-safe.</summary>
internal sealed class ProposalAnswers : IAnswerGate
{
    private readonly Lock _lock = new();
    private readonly AnswerGate _gate = new();

    public LogIndex? LastWithheld
    {
        get
        {
            using Lock.Scope scope = _lock.EnterScope();
            return _gate.LastWithheld;
        }
    }

    /// <summary>On the state machine's thread, for every run that it has applied.</summary>
    public void Give(ApplyRun run, SessionPass? pass, ClientThreads threads)
    {
        lock (_lock)
        {
            if (!_gate.TryPass(run.To) && run.Waiters is not null)
            {
                _gate.Withhold(new Withheld(run, pass));
                return;
            }
        }

        if (run.Waiters is { } waiters)
        {
            pass?.AnswerUnapplied(run);
            LogIndex first = run.Batch.FirstIndex;
            ClientAnswers.Commit(waiters, (int)(run.From - first), (int)(run.To - first) + 1, first, run.Batch.Term, threads);
        }
    }

    public LogIndex Close()
    {
        using Lock.Scope scope = _lock.EnterScope();
        return _gate.Close();
    }

    public void Release(LogIndex upTo)
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Release(upTo);
    }

    public void Open()
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Open();
    }

    public void Abandon()
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Abandon();
    }

    /// <summary>The node gives these under the lock, so that no later answer overtakes them. No caller's code runs there.</summary>
    private sealed class Withheld(ApplyRun run, SessionPass? pass) : IWithheldAnswers
    {
        public LogIndex Index => run.To;

        public bool IsAwaited => Waiters.Any(static waiter => !waiter.IsAnswered);

        private ArraySegment<PendingProposal> Waiters => new(run.Waiters!, (int)(run.From - run.Batch.FirstIndex), run.Entries);

        public void Give()
        {
            pass?.AnswerUnapplied(run);
            foreach ((int offset, PendingProposal waiter) in Waiters.Index())
            {
                waiter.CommitFromNode(run.From + offset, run.Batch.Term);
            }
        }

        public void Abandon() => run.Abandon("the entry is committed, but this member cannot tell whether the others have skipped it");
    }
}
