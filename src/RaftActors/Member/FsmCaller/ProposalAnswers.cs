using RaftActors.Features.Answers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Answers the clients of applied entries. The answers pass an <see cref="AnswerGate"/>, which the node closes when this member has
/// promised not to acknowledge entries that the others may skip. Thread-safe.
/// </summary>
internal sealed class ProposalAnswers : IAnswerGate
{
    /// <summary>Guards the gate, which the state machine's thread and the node's actor both use.</summary>
    private readonly Lock _lock = new();

    /// <summary>
    /// Decides up to which index clients may be answered, and keeps the answers beyond that. Normally all pass. It is closed while this
    /// member has promised not to acknowledge entries that the others may skip.
    /// </summary>
    private readonly AnswerGate _gate = new();

    /// <summary>
    /// The highest index of an applied entry whose answer is held back, because the other members may still skip it; null if no client
    /// waits for such an answer.
    /// </summary>
    public LogIndex? LastWithheld
    {
        get
        {
            using Lock.Scope scope = _lock.EnterScope();
            return _gate.LastWithheld;
        }
    }

    /// <summary>
    /// Answers the clients of applied entries, or withholds the answers if the node has closed the gate because the entries may still be
    /// skipped. Called on the state machine's thread for all applied entries, also those without clients, because the gate tracks the
    /// applied index.
    /// </summary>
    public void Give(ApplyRun run, SessionPass? pass, ClientThreads threads)
    {
        lock (_lock)
        {
            bool mayAnswer = _gate.TryPass(run.To);
            if (!mayAnswer && run.Waiters is not null)
            {
                _gate.Withhold(new WithheldAnswers(run, pass));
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

    /// <summary>
    /// Withholds the answers to all entries that are applied from now on, so that this member can promise that it has not acknowledged
    /// them, and the others may skip one that throws. Returns the last applied entry; no later one has been answered.
    /// </summary>
    public LogIndex Close()
    {
        using Lock.Scope scope = _lock.EnterScope();
        return _gate.Close();
    }

    /// <summary>
    /// Gives the withheld answers up to this index, and lets those through whose entries up to it are not applied yet. Answers to later
    /// entries are still withheld.
    /// </summary>
    public void Release(LogIndex upTo)
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Release(upTo);
    }

    /// <summary>Gives the clients all answers that were withheld because their entries might be skipped, and withholds no more.</summary>
    public void Open()
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Open();
    }

    /// <summary>
    /// Tells the clients of all withheld answers that their outcome is unknown, because the other members may have skipped their entries.
    /// </summary>
    public void Abandon()
    {
        using Lock.Scope scope = _lock.EnterScope();
        _gate.Abandon();
    }

    /// <summary>
    /// The answers to one applied run, while the gate withholds them. The node gives them under the lock, so that no later answer overtakes
    /// them. No client's continuation runs there.
    /// </summary>
    private sealed class WithheldAnswers(ApplyRun run, SessionPass? pass) : IWithheldAnswers
    {
        /// <summary>
        /// The last of the entries whose answers are withheld here. They are given once the member may acknowledge entries up to this
        /// index.
        /// </summary>
        public LogIndex Index => run.To;

        /// <summary>True while a client of the run still waits; false when all have been answered, usually by their timeouts.</summary>
        public bool IsAwaited => Waiters.Any(static waiter => !waiter.IsAnswered);

        /// <summary>The proposals of the run's own entries, which may be only a part of the batch.</summary>
        private ArraySegment<PendingProposal> Waiters => new(run.Waiters!, (int)(run.From - run.Batch.FirstIndex), run.Entries);

        /// <summary>Gives the run's clients their results, on the node's thread, once the gate lets them through.</summary>
        public void Give()
        {
            pass?.AnswerUnapplied(run);
            foreach ((int offset, PendingProposal waiter) in Waiters.Index())
            {
                waiter.CommitFromNode(run.From + offset, run.Batch.Term);
            }
        }

        /// <summary>Tells the run's clients that the outcome is unknown, because the other members may have skipped the entries.</summary>
        public void Abandon() => run.Abandon("the entry is committed, but this member cannot tell whether the others have skipped it");
    }
}
