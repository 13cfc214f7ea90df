namespace RaftActors;

/// <summary>
/// A subscription needs commands that this member has only as part of a snapshot. Read the state with
/// <see cref="RaftStream{TCommand, TResult}.QueryWithIndexAsync{TAnswer}(IQuery{TAnswer}, CancellationToken)"/>, and subscribe after the
/// index that it returns.
/// </summary>
public sealed class LogCompactedException : RaftActorsException
{
    internal LogCompactedException(LogIndex position, LogIndex earliest)
        : base($"The subscription needs the commands after index {position}, but this member has only those after {earliest}. "
            + "Read the state with QueryWithIndexAsync and subscribe after its index. HoldLogAsync keeps the log for a slow reader.") =>
        (Position, Earliest) = (position, earliest);

    /// <summary>The index up to which the subscription has delivered everything.</summary>
    public LogIndex Position { get; }

    /// <summary>The lowest index after which this member could deliver everything when the exception was thrown.</summary>
    public LogIndex Earliest { get; }
}
