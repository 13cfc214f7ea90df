namespace RaftActors.Internal.Clients;

/// <summary>To a replicator: the outcome of a proposal that the peer had forwarded.</summary>
internal sealed record ForwardedAnswer(ulong Token, ProposalAnswer Answer);
