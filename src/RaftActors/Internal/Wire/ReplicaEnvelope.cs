using RaftActors.Internal.Common;

namespace RaftActors.Internal.Wire;

/// <summary>To a replicator: send this to the peer. From one: the peer has sent this. The term is the sender's.</summary>
internal sealed record ReplicaEnvelope(NodeId From, Term Term, ReplicaMessage Message) : IReplicaEvent;
