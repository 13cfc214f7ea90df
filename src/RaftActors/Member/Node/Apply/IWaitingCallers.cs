using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>The proposals whose callers wait for the results of committed entries, as <see cref="Applying"/> sees them.</summary>
internal interface IWaitingCallers
{
    /// <summary>
    /// Notes that a batch is committed up to the index <paramref name="to"/>, and finds the proposals from which this leader made it.
    /// </summary>
    /// <returns>One proposal for each entry, from the batch's first index on; null if nobody here waits for the batch.</returns>
    PendingProposal[]? Commit(EntryBatch batch, LogIndex to);

    /// <summary>
    /// Searches a committed range of a batch for proposals that this member has forwarded and that no leader has answered yet, so that they
    /// can get their results from this member's state machine.
    /// </summary>
    /// <returns>The recipients of their results, by position in the batch; null if none was found.</returns>
    IProposalResult?[]? Search(EntryBatch batch, LogIndex from, LogIndex to);

    /// <summary>Releases the proposals of a batch that the state machine has applied to its end.</summary>
    void Applied(PendingProposal[] batch);
}
