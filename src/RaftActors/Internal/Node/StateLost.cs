namespace RaftActors.Internal.Node;

/// <summary>From the node: it has no usable snapshot, and starts with a stopped state machine.</summary>
internal sealed record StateLost;
