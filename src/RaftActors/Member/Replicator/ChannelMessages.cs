using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Gives the node a frame from a sender that it has no channel to. That may be a leader or candidate which has joined the stream while this
/// member was behind.
/// </summary>
internal sealed record StrangerFrame(NodeId From, string Address, PeerFrame Frame);

/// <summary>
/// The tick of the node's timer for a channel to a non-member: that node has had enough time to learn that it does not belong to the
/// stream, so the channel can be closed.
/// </summary>
internal sealed record RetireChannel(NodeId Peer);
