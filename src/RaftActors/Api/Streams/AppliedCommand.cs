namespace RaftActors;

/// <summary>A command that took effect, as a subscription delivers it.</summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <param name="Index">Its log index, the same on every member. Subscribe after it to continue.</param>
/// <param name="Command">The command, which a client has proposed or a timer has fired.</param>
/// <param name="Time">Its <see cref="IApplyContext.Now"/>; null if it has no idempotency key and the state machine uses no time.</param>
public sealed record AppliedCommand<TCommand>(LogIndex Index, TCommand Command, DateTimeOffset? Time)
{
    /// <summary>What its handler passed to <see cref="IApplyContext.Emit"/>, in that order.</summary>
    public IReadOnlyList<IRaftEvent> Events { get; init; } = [];

    /// <summary>Also compares the events, one by one.</summary>
    /// <param name="other">The other command.</param>
    public bool Equals(AppliedCommand<TCommand>? other) => other is not null && Index == other.Index && Time == other.Time
        && EqualityComparer<TCommand>.Default.Equals(Command, other.Command) && Events.SequenceEqual(other.Events);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Index, Command, Time);
}
