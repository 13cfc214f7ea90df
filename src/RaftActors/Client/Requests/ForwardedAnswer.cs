namespace RaftActors.Internal.Client.Requests;

/// <summary>To a replicator: the outcome of a proposal that the peer had forwarded.</summary>
internal sealed record ForwardedAnswer(ulong Token, ProposalAnswer Answer);
