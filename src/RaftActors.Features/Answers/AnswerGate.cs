namespace RaftActors.Features.Answers;

/// <summary>
/// The gate that the answers to applied commands pass. It is normally open. While it is closed, it keeps the answers that this member has
/// promised not to give yet, in log order, because their entries may still be skipped: a later leader may leave out a command that throws
/// only if nobody has acknowledged it. Not thread-safe.
/// </summary>
internal sealed class AnswerGate : IAnswerGate
{
    /// <summary>The answers that the closed gate has kept back, in log order.</summary>
    private readonly Queue<IWithheldAnswers> _withheld = new();

    /// <summary>
    /// The log index of the latest entry whose answer was withheld, up to which opening the gate releases answers. It stays when they are
    /// released.
    /// </summary>
    private LogIndex _lastWithheld;

    /// <summary>
    /// The last index that the state machine has applied, as <see cref="TryPass"/> was told. Closing the gate makes it the last entry that
    /// may be answered.
    /// </summary>
    private LogIndex _applied;

    /// <summary>
    /// The last entry whose client may be answered while the gate is closed; null while it is open. Later entries stay unacknowledged, so
    /// that a later leader may still skip them.
    /// </summary>
    private LogIndex? _limit;

    /// <summary>
    /// The highest index whose answer is withheld; null if no caller waits for a withheld answer. Reading it drops the oldest answers whose
    /// callers have all timed out.
    /// </summary>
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

    /// <summary>
    /// Notes that the entries up to this index are applied. Returns true if they may be answered, and false if the gate is closed and the
    /// caller has to <see cref="Withhold"/> the answers.
    /// </summary>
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

    /// <summary>Keeps the answers to a run of entries that did not pass the gate, until they are released or abandoned.</summary>
    public void Withhold(IWithheldAnswers answers)
    {
        _withheld.Enqueue(answers);
        _lastWithheld = answers.Index;
    }

    /// <summary>
    /// Closes the gate, so that the answers to all entries applied from now on are withheld, and a later leader may still skip those
    /// entries. A gate that is closed already keeps a lower limit.
    /// </summary>
    /// <returns>The last entry that has been applied. No later one has been answered.</returns>
    public LogIndex Close()
    {
        _limit = LogIndex.Min(_limit ?? _applied, _applied);
        return _applied;
    }

    /// <summary>
    /// Gives the withheld answers up to this index, and raises a closed gate's limit to it, so that such answers also pass later. An open
    /// gate stays open.
    /// </summary>
    public void Release(LogIndex upTo)
    {
        if (_limit is { } limit && upTo > limit)
        {
            _limit = upTo;
        }

        while (_withheld.TryPeek(out IWithheldAnswers? oldest) && oldest.Index <= upTo)
        {
            _withheld.Dequeue().Give();
        }
    }

    /// <summary>Gives all withheld answers, and opens the gate for later ones.</summary>
    public void Open()
    {
        Release(_lastWithheld);
        _limit = null;
    }

    /// <summary>Drops all withheld answers, and tells their callers that the outcome is unknown. The gate itself is not opened.</summary>
    public void Abandon()
    {
        while (_withheld.TryDequeue(out IWithheldAnswers? answers))
        {
            answers.Abandon();
        }
    }
}
