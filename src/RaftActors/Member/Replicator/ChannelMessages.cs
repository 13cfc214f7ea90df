using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>To a node: a frame from a sender without a channel. A lagging member may not know the leader or a candidate yet.</summary>
internal sealed record StrangerFrame(NodeId From, string Address, PeerFrame Frame);

/// <summary>To a node itself: anyone who is behind this channel had time enough to learn that it is not a member any more.</summary>
internal sealed record RetireChannel(NodeId Peer);
