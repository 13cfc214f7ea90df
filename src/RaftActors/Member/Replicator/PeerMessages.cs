using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Tells a replicator to send an append that was encoded once for all followers. The frame names no destination, so a replicator whose peer
/// does not accept that encodes the append again.
/// </summary>
/// <param name="Append">The message.</param>
/// <param name="Frame">The shared frame.</param>
internal sealed record AppendToAll(AppendEntries Append, PeerFrame Frame);

/// <summary>
/// Names the log entries of a term that belong to distributed traces. The leader's node sends it to its replicators, ahead of the entries,
/// and a follower's replicator passes it to its node.
/// </summary>
internal sealed record TracedEntries(Term Term, IReadOnlyList<TracedWrite> Entries);

/// <summary>Tells a replicator to send these proposals in one frame to its peer, which is the leader.</summary>
/// <param name="Proposals">The proposals, in order.</param>
/// <param name="Term">This member's term.</param>
/// <param name="Sessions">True if the proposals concern client sessions, which have a frame type of their own.</param>
/// <param name="Link">
/// For proposals that must keep their order: how far their predecessor's token is below their first, or 0 to start a chain. Otherwise null.
/// </param>
internal sealed record ForwardToPeer(
    IReadOnlyList<ForwardedProposal> Proposals, Term Term, bool Sessions = false, long? Link = null);

/// <summary>
/// Tells a replicator to send a message of the application to its peer. The bytes were reserved in the budget <c>Room</c>, and are released
/// there once they are sent or given up.
/// </summary>
internal sealed record SendUserMessage(byte[] Data, ByteBudget Room);

/// <summary>
/// Tells a replicator to ask its peer whether it still has the forwarded proposals with these tokens. The reply repeats the number
/// <c>Inquiry</c>.
/// </summary>
internal sealed record AskAboutForwarded(IReadOnlyList<ulong> Tokens, long Inquiry);

/// <summary>
/// Gives the node a peer's answers to proposals that this member forwarded, by token. If <c>Inquiry</c> is set, this is the reply to that
/// inquiry, and the peer still has all proposals that it named and that are not answered here.
/// </summary>
internal sealed record ForwardedAnswers(NodeId From, IReadOnlyList<(ulong Token, ProposalAnswer Answer)> Answers, long? Inquiry = null)
{
    /// <summary>
    /// True if none of these proposals can enter the peer's log any more, so that one which is not in the log can safely be sent again.
    /// Only the reply to an inquiry says that.
    /// </summary>
    public bool IsFenced { get; init; }
}

/// <summary>
/// Says that a slow query blocks a member, or with a null query that it no longer does. The blocked node sends it to its replicators, and
/// each peer's replicator passes it to its node.
/// </summary>
internal sealed record MemberBlocked(NodeId Member, BlockingQuery? Query);

/// <summary>
/// Tells a replicator that this member no longer leads and is about to stop. The replicator teaches its peer this newer term, and reports
/// <see cref="PeerDrained"/> when the peer forwards no more proposals.
/// </summary>
internal sealed record DrainPeer(Term Term);

/// <summary>
/// Tells the node that a peer has the answers to all proposals that it forwarded, and forwards no more, so a graceful stop need not wait
/// for it.
/// </summary>
internal sealed record PeerDrained(NodeId Peer);

/// <summary>
/// Gives a channel a frame that has arrived in its peer's name. The supervisor has read only the frame's route; it is not verified yet.
/// </summary>
internal sealed record InboundFrame(PeerFrame Frame);

/// <summary>
/// Tells the node that the connection to a peer has opened or broken. <c>IsDown</c> is true if the peer's process seems to have ended, so
/// that its followers need not wait for an election timeout.
/// </summary>
internal sealed record PeerReachability(NodeId Peer, bool Reachable, bool IsDown = false);

/// <summary>
/// Tells the node that a frame in a member's name has come from another address than that member's, so it may have moved. The frame's
/// <c>Incarnation</c>, a number that only that member has, proves who sent it. For a member that was never met, <c>NamesStream</c> does:
/// the frame carries this stream's identity.
/// </summary>
internal sealed record SpeaksFromElsewhere(NodeId Peer, string Address, ulong Incarnation, bool NamesStream);
