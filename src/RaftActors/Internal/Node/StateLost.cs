namespace RaftActors.Internal.Node;

/// <summary>From the node: its state machine has stopped, and only the state of another member helps.</summary>
internal sealed record StateLost;
