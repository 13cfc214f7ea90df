namespace RaftActors.Protocol;

/// <summary>What this member has heard, since its start, about tenures in which another incarnation of it took part.</summary>
internal sealed class JournalLoss(RaftState state)
{
    // The latest such tenure; null while none has been reported.
    private EntryId? _tenure;

    /// <summary>This member lacks the votes and acknowledgements of a tenure that has not ended according to its log.</summary>
    public bool Applies => _tenure is { } tenure && IsPresentOrAhead(tenure);

    /// <summary>The loss applies, and this member is not yet catching up for a later tenure of its own.</summary>
    public bool IsRefused =>
        Applies && !(state.Incarnations.OwnTenure is { } own && own.IsBehind(_tenure!.Value) && own.IsBehind(state.Log.Last));

    /// <summary>A peer knows this member by another incarnation ID in the tenure that began with this entry.</summary>
    public void Hear(EntryId tenure)
    {
        if (IsPresentOrAhead(tenure) && (!Applies || tenure.IsBehind(_tenure!.Value)))
        {
            _tenure = tenure;
        }
    }

    private bool IsPresentOrAhead(EntryId tenure) => tenure.IsBehind(state.Log.Last)
        || (state.Membership.Find(state.Self) is not null && state.Membership.JoinedAt(state.Self) == tenure);
}
