namespace RaftActors.Hosting;

/// <summary>Handles what a stream has applied, such as an outbox that publishes events. Register it with <c>AddRaftReader</c>.</summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
public interface IRaftReader<TCommand>
    where TCommand : notnull
{
    /// <summary>
    /// Called for one command at a time, in order. After an exception the same command comes again, with backoff. After a node has failed,
    /// the commands of about the last second come again, and that node may still be in a call: tell repetitions by their index.
    /// </summary>
    /// <param name="applied">The command and its events.</param>
    /// <param name="leader">The stream, its name and a fencing token.</param>
    /// <param name="cancellationToken">Cancelled when the leader changes or is lost, or the host stops.</param>
    Task ReadAsync(AppliedCommand<TCommand> applied, LeaderContext leader, CancellationToken cancellationToken);

    /// <summary>
    /// Called when the reader has lagged beyond <c>snapshot-reserved-for-readers</c>, so that its next commands are gone. Returns the index
    /// after which it continues: the gap's <see cref="LogCompactedException.Earliest"/>, or that of a state that it has read instead. By
    /// default it throws, so that nothing is skipped unnoticed.
    /// </summary>
    /// <param name="gap">What is missing.</param>
    /// <param name="leader">The stream, its name and a fencing token.</param>
    /// <param name="cancellationToken">Cancelled when the leader changes or is lost, or the host stops.</param>
    Task<LogIndex> RecoverAsync(LogCompactedException gap, LeaderContext leader, CancellationToken cancellationToken) =>
        throw new RaftActorsException(
            $"{GetType().Name} has lost commands, and does not continue by itself. Implement its RecoverAsync, or remove its position "
            + "with ReleaseLogAsync so that it starts with the oldest command that is left.",
            gap);
}
