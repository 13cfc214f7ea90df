namespace RaftActors.Internal.Members.Node;

/// <summary>From the node: its state machine has stopped, and only the state of another member helps.</summary>
/// <param name="MayRecur">Any client's command can cause it again.</param>
internal sealed record StateLost(bool MayRecur = false);
