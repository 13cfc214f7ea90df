namespace RaftActors.Features.Messaging;

/// <summary>What members tell each other about their state machines. Any of it may be lost, repeated or reordered.</summary>
internal abstract record ReplicaMessage
{
    public abstract MessageFields Encode();
}
