namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// How a transaction ends. That decides whether its draft, the private copy of the database on which it ran, can serve the next transaction
/// of its <see cref="NodeTurn"/>.
/// </summary>
internal enum DraftEnd
{
    /// <summary>The transaction sends nothing to the log, and its changes to the draft (its copy of the database) are undone.</summary>
    RollBack,

    /// <summary>
    /// The transaction sends the writes that it has made on the draft (its private copy of the database). The draft keeps them, for the
    /// node's next transaction.
    /// </summary>
    Commit,

    /// <summary>
    /// The transaction sends the writes of a trial run, which were made before it had the write lock, on another copy of the database. Its
    /// own draft (private copy) lacks them, and so cannot serve the next transaction.
    /// </summary>
    CommitOfTrial,
}
