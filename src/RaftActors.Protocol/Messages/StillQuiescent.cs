using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// Takes the place of heartbeats between members that rest, in both directions. Cores neither send nor get it: shells do, for all streams
/// of two nodes in one frame (<see cref="QuiescenceWatch"/>).
/// </summary>
/// <param name="Term">The term in which the sender rests.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StillQuiescent(Term Term) : PeerMessage(Term), IMayLeaveAtOnce;
