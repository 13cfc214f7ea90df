using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>To a replicator: send this append. Several peers get the same one, and the same frame if they take it: it is addressed to nobody in particular.</summary>
/// <param name="Append">The message.</param>
/// <param name="Frame">The frame.</param>
/// <param name="IsCompressed">Only for peers that have said that they read it.</param>
internal sealed record AppendToAll(AppendEntries Append, PeerFrame Frame, bool IsCompressed = false);

/// <summary>Entries that belong to traces. To a replicator: tell its peer; from one: its peer says so.</summary>
internal sealed record TracedEntries(Term Term, IReadOnlyList<TracedWrite> Entries);

/// <summary>To a replicator: send these proposals to the peer, which leads.</summary>
internal sealed record ForwardToPeer(
    IReadOnlyList<ForwardedProposal> Proposals, Term Term, bool Sessions = false, long? Link = null);

/// <summary>To a replicator: a message of the application to the peer.</summary>
internal sealed record SendUserMessage(byte[] Data, ByteBudget Room);

/// <summary>To a replicator: ask the peer whether it knows these proposals that were forwarded to it.</summary>
internal sealed record AskAboutForwarded(IReadOnlyList<ulong> Tokens, long Inquiry);

/// <summary>From a replicator: the peer's answers to what this member forwarded. With the number of an inquiry: everything else that it named is in the peer's hands.</summary>
internal sealed record ForwardedAnswers(NodeId From, IReadOnlyList<(ulong Token, ProposalAnswer Answer)> Answers, long? Inquiry = null)
{
    /// <summary>None of these proposals can still enter the peer's log. Release 0.4.0 would take one that arrives after an inquiry.</summary>
    public bool IsFenced { get; init; }
}

/// <summary>A query blocks a member, or with null no longer does. To a replicator: tell its peer; from one: its peer says so.</summary>
internal sealed record MemberBlocked(NodeId Member, BlockingQuery? Query);

/// <summary>To a replicator: this member no longer leads, knows this term, and is about to end.</summary>
internal sealed record DrainPeer(Term Term);

/// <summary>From a replicator: its peer has the answers to all that it forwarded, and forwards no more.</summary>
internal sealed record PeerDrained(NodeId Peer);

/// <summary>To a replicator: a frame from its peer.</summary>
internal sealed record InboundFrame(PeerFrame Frame);

/// <summary>From a replicator: the way to its peer is open or broken, perhaps because that has crashed.</summary>
internal sealed record PeerReachability(NodeId Peer, bool Reachable, bool IsDown = false);

/// <summary>A frame of this stream names a member as its source and came from somewhere else.</summary>
internal sealed record SpeaksFromElsewhere(NodeId Peer, string Address, ulong Incarnation, bool NamesStream);
