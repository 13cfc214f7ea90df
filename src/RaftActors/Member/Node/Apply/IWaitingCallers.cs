using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>The proposals whose callers wait for the results of committed entries.</summary>
internal interface IWaitingCallers
{
    /// <summary>A batch of the log is committed up to this index.</summary>
    /// <returns>Who waits for its entries, one each from its first index on; null when nobody does.</returns>
    PendingProposal[]? Commit(EntryBatch batch, LogIndex to);

    /// <summary>Searches committed entries for the tracked proposals that no leader has answered yet.</summary>
    /// <returns>Those that were found, by their position in the batch; null for none.</returns>
    IProposalResult?[]? Search(EntryBatch batch, LogIndex from, LogIndex to);

    /// <summary>The batch of these proposals has been applied to its end.</summary>
    void Applied(PendingProposal[] batch);
}
