namespace RaftActors;

/// <summary>
/// A state machine that forwards the log to an application which keeps the state itself, such as a database that replays another one's log.
/// Its snapshots hold no state. They record from which index the application still needs the log, so they may cover less than was applied:
/// the log keeps the rest, and the next start applies it again.
/// </summary>
public interface ILogForwarder : IStateMachine
{
    /// <summary>
    /// Chooses the last index that the next snapshot covers. Called just before <see cref="IStateMachine.SaveSnapshotAsync"/>, never
    /// concurrently with <see cref="IStateMachine.Apply"/>.
    /// </summary>
    /// <param name="applied">The last applied index.</param>
    /// <returns>
    /// An index at which a call of <see cref="IStateMachine.Apply"/> has ended; zero if the application needs the whole log, in which case
    /// nothing is saved.
    /// </returns>
    LogIndex SnapshotUpTo(LogIndex applied);

    /// <summary>
    /// Announces that no entry up to <paramref name="index"/> will be delivered any more. Called right after
    /// <see cref="IStateMachine.LoadSnapshotAsync"/>, at a start and when the leader has sent its snapshot, never concurrently with
    /// <see cref="IStateMachine.Apply"/>. Throw if the application lacks some of those entries: it then gets no further ones, and this
    /// member does not lead, but still votes and stores the log.
    /// </summary>
    /// <param name="index">The last index that the snapshot covers.</param>
    void OnBeginBehind(LogIndex index);
}
