namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>How a transaction leaves the draft of its <see cref="NodeTurn"/>.</summary>
internal enum DraftEnd
{
    /// <summary>It sends nothing.</summary>
    RollBack,

    /// <summary>It sends the writes that it has made on the draft.</summary>
    Commit,

    /// <summary>It sends the writes of its trial, which this draft lacks.</summary>
    CommitOfTrial,
}
