using RaftActors.Features.Readers;

namespace RaftActors;

/// <summary>
/// A subscription, or a reader that wants to hold the log, needs commands that a member has only as part of a snapshot. Read the state with
/// <see cref="RaftStream{TCommand, TResult}.QueryWithIndexAsync{TAnswer}(IQuery{TAnswer}, CancellationToken)"/>, and subscribe after the
/// index that it returns.
/// </summary>
public sealed class LogCompactedException : RaftActorsException
{
    private const string Remedy = "Read the state with QueryWithIndexAsync and subscribe after its index.";

    /// <param name="position">The subscription's position.</param>
    /// <param name="earliest">What this member has.</param>
    /// <param name="reader">The nearest named reader at or before the position, or else the lowest; null if the stream has none.</param>
    internal LogCompactedException(LogIndex position, LogIndex earliest, ReaderPosition? reader = null)
        : this(
            $"The subscription needs the commands after index {position}, but this member has only those after {earliest}. "
            + Explain(position, reader),
            position,
            earliest)
    {
    }

    internal LogCompactedException(string reader, LogIndex position, NodeId member, LogIndex earliest)
        : this(
            $"The log after index {position} cannot be held for reader '{reader}': member {member} has only the commands after "
            + $"{earliest}. {Remedy}",
            position,
            earliest)
    {
    }

    private LogCompactedException(string message, LogIndex position, LogIndex earliest)
        : base(message)
    {
        Position = position;
        Earliest = earliest;
    }

    /// <summary>The index up to which the subscription has delivered everything, or after which the log was to be held.</summary>
    public LogIndex Position { get; }

    /// <summary>The lowest index after which that member could deliver everything when the exception was thrown.</summary>
    public LogIndex Earliest { get; }

    /// <summary>The position was lost in a restore or a forced recovery, so no other member can continue from it either.</summary>
    internal bool IsOfLostHistory { get; private init; }

    internal static LogCompactedException Lost(LogIndex position, LogIndex next) => new(
        $"Position {position} belongs to a history that was lost in a restore or a forced recovery; the log continues at {next}. "
        + $"The reader has seen commands that the stream no longer has. {Remedy}",
        position,
        next)
    {
        IsOfLostHistory = true,
    };

    private static string Explain(LogIndex position, ReaderPosition? reader) => reader switch
    {
        null => $"{Remedy} HoldLogAsync keeps the log for a slow reader.",
        var (name, held) when held > position => $"The lowest position that is held is {held}, by reader '{name}'. {Remedy}",
        var (name, held) => $"Reader '{name}' holds index {held}, but has lagged by more than its limit, snapshot-reserved-for-readers; "
            + $"or this member got its snapshot from one that lacked those commands. {Remedy}",
    };
}
