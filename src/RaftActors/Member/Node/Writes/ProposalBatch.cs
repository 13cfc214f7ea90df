using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// A batch in the leader's log that is not committed yet, the clients that wait for its entries, one each, and since when.
/// </summary>
internal sealed record ProposalBatch(EntryId First, PendingProposal[] Waiters, TimeSpan Since);
