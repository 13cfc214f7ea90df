namespace RaftActors;

/// <summary>
/// The outcome of a proposal as a value type, so that the common case, an entry that is committed and applied, allocates nothing. Any other
/// outcome is in <see cref="Answer"/>, as <see cref="RaftStream.ProposeValueAsync"/> would return it.
/// </summary>
public readonly record struct ProposalOutcome
{
    private readonly ProposalAnswer? _other;

    /// <summary>Converts an answer.</summary>
    /// <param name="answer">Any answer.</param>
    public ProposalOutcome(ProposalAnswer answer)
    {
        ArgumentNullException.ThrowIfNull(answer);
        if (answer is ProposalCommitted committed)
        {
            (IsCommitted, Index, Term, Result) = (true, committed.Index, committed.Term, committed.Result);
        }
        else
        {
            _other = answer;
        }
    }

    internal ProposalOutcome(LogIndex index, Term term, ReadOnlyMemory<byte> result)
    {
        IsCommitted = true;
        Index = index;
        Term = term;
        Result = result;
    }

    /// <summary>
    /// The entry is committed and will never be lost. The leader that accepted it has applied it; a member that forwarded the proposal may
    /// not have yet.
    /// </summary>
    public bool IsCommitted { get; }

    /// <summary>When <see cref="IsCommitted"/>: its log index.</summary>
    public LogIndex Index { get; }

    /// <summary>When <see cref="IsCommitted"/>: its term.</summary>
    public Term Term { get; }

    /// <summary>When <see cref="IsCommitted"/>: what the state machine replied; empty when it did not.</summary>
    public ReadOnlyMemory<byte> Result { get; }

    /// <summary>The same outcome as an object. When <see cref="IsCommitted"/>, each call allocates a new one.</summary>
    /// <exception cref="InvalidOperationException">This is the default value, which holds no outcome.</exception>
    public ProposalAnswer Answer => IsCommitted
        ? new ProposalCommitted(Index, Term, Result)
        : _other ?? throw new InvalidOperationException("A default ProposalOutcome does not belong to a proposal.");

    /// <inheritdoc/>
    public override string ToString() => IsCommitted || _other is not null ? Answer.ToString() : "no outcome";
}
