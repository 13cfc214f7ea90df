namespace RaftActors.Protocol;

public abstract partial record RaftInput
{
    /// <summary>A peer that is watched (<see cref="Effect.Quiesced"/>) has been silent for the minimum election timeout.</summary>
    /// <param name="Peer">The peer.</param>
    public sealed record PeerSilent(NodeId Peer) : RaftInput;
}
