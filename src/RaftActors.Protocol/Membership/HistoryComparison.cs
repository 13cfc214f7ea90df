namespace RaftActors.Protocol;

/// <summary>Compares this member's history with the one that a peer describes. Both have a founding record.</summary>
internal readonly struct HistoryComparison(RaftState state, RaftInput.Received received, Introduction peer)
{
    /// <summary>The peer has another incarnation than the one that this member knows for its tenure.</summary>
    public bool IsPeerReplaced =>
        Current.Find(received.From) is not null && Contradicts(new(received.From, Current.JoinedAt(received.From), received.Incarnation));

    /// <summary>The two have worked together on these disks, whatever an uncommitted membership in the peer's log says.</summary>
    private bool HasMetPeer =>
        state.Log.Last != EntryId.Zero
        && state.Incarnations.Find(received.From, state.Membership.JoinedAt(received.From))?.Incarnation == received.Incarnation;

    private StreamMembership Current => peer.Membership!;

    /// <summary>The evidence that the two were founded apart; null when there is none.</summary>
    public string? WhyApart()
    {
        (Founding mine, Founding theirs) = (state.Founding!, peer.Founding!);
        if (mine.IsExact && theirs.IsExact && !mine.Membership.DecidesLike(theirs.Membership))
        {
            return $"founded by {theirs.Membership}; this one by {mine.Membership}";
        }

        StreamIdentity own = state.LogIdentity;
        bool hasLog = state.Log.Last != EntryId.Zero;
        ulong knownAs = KnownAs();
        bool isReplaced = knownAs != 0 && knownAs != state.Incarnations.Own;
        const string OtherDisks = "founded by the same node ids on other disks";
        if (own.IsGiven && own == peer.LogIdentity)
        {
            // Equal identities may be a coincidence of 24 bits. A lost disk explains one unknown incarnation, but not one on each side.
            return hasLog && peer.Term > Term.Zero && isReplaced && IsPeerReplaced ? OtherDisks : null;
        }

        // An uncommitted identity may yield to that of a later leader, but only among the same incarnations.
        bool haveOtherDisks = own.IsAnotherThan(peer.LogIdentity)
            ? isReplaced || IsPeerReplaced || (knownAs == 0 && peer.Known.Any(Contradicts))
            : hasLog && !own.IsGiven && peer.LogIdentity.IsGiven && isReplaced;
        return haveOtherDisks ? OtherDisks
            : !state.Identity.IsGiven && !HasMetPeer && IsFounderUnknown(mine, theirs)
                ? $"its members are {Current}; here they are {state.Membership}"
            : null;
    }

    // Where one side does not know the founders, it must at least know the other side as a member.
    private bool IsFounderUnknown(Founding mine, Founding theirs) => (mine, theirs) switch
    {
        ({ IsExact: true, Joins: false }, { IsExact: false }) => !Current.Members.IsEmpty && Current.Find(state.Self) is null,
        ({ IsExact: false, Joins: false }, { IsExact: true, Joins: false }) =>
            Current.JoinedAt(received.From) == EntryId.Zero && !state.Memberships.Names(received.From, EntryId.Zero)
            && state.Membership.Find(received.From) is null,
        _ => false,
    };

    private ulong KnownAs()
    {
        foreach (MemberMet met in peer.Known)
        {
            if (met.Member == state.Self && state.Membership.Find(met.Member) is not null
                && met.Joined == state.Membership.JoinedAt(met.Member))
            {
                return met.Incarnation;
            }
        }

        return 0;
    }

    private bool Contradicts(MemberMet met) =>
        state.Incarnations.Find(met.Member, met.Joined) is { } known && known.Incarnation != met.Incarnation;
}
