namespace RaftActors.Internal.Common;

/// <summary>A message that the node passes to its <c>ReplicaOversight</c>.</summary>
internal interface IReplicaEvent;
