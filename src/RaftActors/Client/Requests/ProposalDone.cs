namespace RaftActors.Internal.Client.Requests;

/// <summary>To a stream's actor: a proposal that could have been cancelled is answered.</summary>
internal sealed record ProposalDone(ActorProposal Proposal);
