using System.ComponentModel;

namespace RaftActors;

/// <summary>
/// A state machine that hands the log on to an application which keeps the state itself, such as a database that is fed with another one's
/// log. Its snapshots hold no state. They say from where on the
/// application still needs the log, so they may stand for less than was applied: the log keeps the rest, and the next start applies it
/// again.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILogForwarder : IStateMachine
{
    /// <summary>
    /// Called in turn with <see cref="IStateMachine.Apply"/>, right before <see cref="IStateMachine.SaveSnapshotAsync"/>: for which entries
    /// the snapshot is to stand.
    /// </summary>
    /// <param name="applied">The last index that is applied.</param>
    /// <returns>The last of them, an index at which a call of <see cref="IStateMachine.Apply"/> has ended; zero when the application needs
    /// the whole log, and then nothing is saved.</returns>
    LogIndex SnapshotUpTo(LogIndex applied);

    /// <summary>
    /// Called in turn with <see cref="IStateMachine.Apply"/>, right after <see cref="IStateMachine.LoadSnapshotAsync"/>, at a start and
    /// when the leader has sent its snapshot: no entry up to
    /// <paramref name="index"/> will come any more. An exception says that the application lacks some of them: it gets no others then, and
    /// this member does not lead, but it votes and keeps the log.
    /// </summary>
    /// <param name="index">The last index that the snapshot stands for.</param>
    void OnBeginBehind(LogIndex index);
}
