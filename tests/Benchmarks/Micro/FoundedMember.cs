using RaftActors.Protocol;

namespace RaftActors.Bench.Micro;

/// <summary>Member 1 of three, whose stream is founded and who knows its peers.</summary>
internal static class FoundedMember
{
    public const ulong Incarnation = 1;

    private static readonly StreamIdentity Identity = new(7);

    /// <summary>The start of its journal, in term 1.</summary>
    public static RaftEvent[] Journal(RaftOptions options) =>
    [
        new IncarnationTaken(Incarnation) { Founding = new Founding(options.Self, options.Membership, IsExact: true, Joins: false) },
        .. options.Membership.Peers(options.Self).Select(peer => new MemberMet(peer, EntryId.Zero, Incarnation)),
        new TermState(new Term(1), new NodeId(2)) { Identity = Identity },
    ];

    public static RaftInput.Received From(NodeId peer, PeerMessage message) =>
        new(peer, message) { Identity = Identity, Incarnation = Incarnation };
}
