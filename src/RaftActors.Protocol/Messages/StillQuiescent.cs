namespace RaftActors.Protocol;

/// <summary>
/// Replaces heartbeats between quiesced members, in both directions. Cores neither send nor get it: shells do, for all streams
/// of two nodes in one frame (<see cref="QuiescenceWatch"/>).
/// </summary>
/// <param name="Term">The term in which the sender has quiesced.</param>
internal sealed record StillQuiescent(Term Term) : PeerMessage(Term), IMayLeaveAtOnce;
