namespace RaftActors.Protocol;

internal abstract partial record RaftInput
{
    /// <summary>
    /// A peer that is watched (<see cref="Effect.Quiesced"/>) has been silent for the minimum election timeout. Or, at an active member, the
    /// latest <see cref="PeerAlive"/> of a peer is between a half and the whole of that time old.
    /// </summary>
    /// <param name="Peer">The peer.</param>
    public sealed record PeerSilent(NodeId Peer) : RaftInput;

    /// <summary>
    /// A heartbeat between the two nodes has said that a peer leads this member, or follows it. Both sides must get this input several
    /// times in an election timeout, or neither: a leader that gets it sends fewer heartbeats of its own. Members also rely on
    /// <see cref="PeerSilent"/> when it stops coming.
    /// </summary>
    /// <param name="Peer">The peer.</param>
    /// <param name="Term">Its term.</param>
    /// <param name="At">When the heartbeat arrived, on the clock of <see cref="RaftCore.Step"/>.</param>
    public sealed record PeerAlive(NodeId Peer, Term Term, TimeSpan At) : RaftInput;
}
