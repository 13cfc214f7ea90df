namespace RaftActors.Features.Messaging;

/// <summary>A message with its sender and the sender's term.</summary>
internal sealed record ReplicaEnvelope(NodeId From, Term Term, ReplicaMessage Message) : IFeatureInput
{
    public bool IsFromLeader(RaftCore receiver) => Term == receiver.Term && From == receiver.Leader;

    public bool IsFromMember(RaftCore receiver) => receiver.Membership.Find(From) is not null;

    public bool IsToLeader(RaftCore receiver) => Term == receiver.Term && receiver.Role == Role.Leader && IsFromMember(receiver);
}
