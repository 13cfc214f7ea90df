namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>How a transaction ends. That decides whether the draft of its <see cref="NodeTurn"/> can serve the next transaction.</summary>
internal enum DraftEnd
{
    /// <summary>The transaction sends nothing to the log, and its changes to the draft are undone.</summary>
    RollBack,

    /// <summary>The transaction sends the writes that it has made on the draft, and the draft keeps them.</summary>
    Commit,

    /// <summary>
    /// The transaction sends the writes of a trial run, which were made on another draft. The turn's draft lacks them, and so has to be
    /// dropped.
    /// </summary>
    CommitOfTrial,
}
