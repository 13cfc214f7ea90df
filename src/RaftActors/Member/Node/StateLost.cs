namespace RaftActors.Internal.Members.Node;

/// <summary>Tells the stream's actor that the state machine has stopped, and has to be rebuilt from another member's state.</summary>
/// <param name="MayRecur">
/// True if any client's command can cause this again. The rebuild then waits for a pause after the previous one.
/// </param>
internal sealed record StateLost(bool MayRecur = false);
