namespace RaftActors.Protocol;

/// <summary>What this member has heard, since its start, about tenures in which another incarnation of it took part.</summary>
internal sealed class JournalLoss(RaftState state)
{
    /// <summary>The latest such tenure, and the incarnation that a peer knows in it; null while none has been reported.</summary>
    public MemberMet? Former { get; private set; }

    /// <summary>This member lacks the votes and acknowledgements of a tenure that has not ended according to its log.</summary>
    public bool Applies => Former is { } former && IsPresentOrAhead(former.Joined);

    /// <summary>The loss applies, and this member is not yet catching up for a later tenure of its own.</summary>
    public bool IsRefused =>
        Applies && !(state.Incarnations.OwnTenure is { } own && own.IsLaterThan(Former!.Joined) && own.IsLaterThan(state.Log.Last));

    /// <summary>A peer knows this member by another incarnation ID.</summary>
    public void Hear(MemberMet known)
    {
        if (IsPresentOrAhead(known.Joined) && (!Applies || known.Joined.IsLaterThan(Former!.Joined)))
        {
            Former = known;
        }
    }

    private bool IsPresentOrAhead(EntryId tenure) => tenure.IsLaterThan(state.Log.Last)
        || (state.Membership.Find(state.Self) is not null && state.Membership.JoinedAt(state.Self) == tenure);
}
