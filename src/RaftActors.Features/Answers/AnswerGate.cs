namespace RaftActors.Features.Answers;

/// <summary>Keeps the answers that this member has promised not to give yet, in the order of the log. Not thread-safe.</summary>
internal sealed class AnswerGate : IAnswerGate
{
    private readonly Queue<IWithheldAnswers> _withheld = new();
    private LogIndex _lastWithheld;
    private LogIndex _applied;

    // The last entry that may be answered; null while the gate is open.
    private LogIndex? _limit;

    public LogIndex? LastWithheld
    {
        get
        {
            while (_withheld.TryPeek(out IWithheldAnswers? oldest) && !oldest.IsAwaited)
            {
                _withheld.Dequeue();
            }

            return _withheld.Count > 0 ? _lastWithheld : null;
        }
    }

    /// <summary>Notes that the entries up to this one are applied. False if their answers have to be withheld.</summary>
    public bool TryPass(LogIndex applied)
    {
        _applied = applied;
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.BlockedLeaderBreaksItsPromise)
        {
            return true;
        }

#endif
        return _limit is not { } limit || applied <= limit;
    }

    public void Withhold(IWithheldAnswers answers)
    {
        _withheld.Enqueue(answers);
        _lastWithheld = answers.Index;
    }

    public LogIndex Close()
    {
        _limit = LogIndex.Min(_limit ?? _applied, _applied);
        return _applied;
    }

    public void Release(LogIndex upTo)
    {
        _limit = upTo > _limit ? upTo : _limit;
        while (_withheld.TryPeek(out IWithheldAnswers? oldest) && oldest.Index <= upTo)
        {
            _withheld.Dequeue().Give();
        }
    }

    public void Open()
    {
        Release(_lastWithheld);
        _limit = null;
    }

    public void Abandon()
    {
        while (_withheld.TryDequeue(out IWithheldAnswers? answers))
        {
            answers.Abandon();
        }
    }
}
