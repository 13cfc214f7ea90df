namespace RaftActors.Protocol;

internal abstract partial record Effect
{
    /// <summary>
    /// The member has quiesced: it neither sends nor expects heartbeats. Watch these peers for it (<see cref="QuiescenceWatch"/>) until
    /// <see cref="Resumed"/>, and report <see cref="RaftInput.PeerSilent"/> for one that is silent for the minimum election timeout.
    /// </summary>
    /// <param name="Term">The term in which it has quiesced.</param>
    /// <param name="Watched">A leader's followers, or a follower's leader.</param>
    /// <param name="IsComplete">False at a leader that lacks members of the stream: it asks them now and then.</param>
    public sealed record Quiesced(Term Term, IReadOnlyList<NodeId> Watched, bool IsComplete) : Effect;

    /// <summary>The stream is active again: stop watching its peers.</summary>
    public sealed record Resumed : Effect;
}
