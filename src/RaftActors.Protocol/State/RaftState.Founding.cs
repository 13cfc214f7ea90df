namespace RaftActors.Protocol;

// The founding record, which takes the place of the configured membership.
internal sealed partial class RaftState
{
    /// <summary>The membership that this run was configured with; empty for a member that was told to join.</summary>
    public StreamMembership Configured { get; }

    /// <summary>Null while the member is empty and has not heard enough from the listed nodes.</summary>
    public Founding? Founding { get; private set; }

    /// <summary>The member has no founding record yet: it may ask for pre-votes, which bind nobody, and do nothing else.</summary>
    public bool IsUnfounded => Options.StoresFounding && Founding is null;

    /// <summary>The stream's identity, or else the one that an uncommitted entry of this log proposes.</summary>
    public StreamIdentity LogIdentity => Identity.IsGiven ? Identity : Memberships.Identified.Identity;

    /// <summary>A campaign would cast a real vote at once, before there is a founding record.</summary>
    private bool WouldVoteUnfounded => IsUnfounded && (!Options.PreVote || Membership.Voters.Length == 1);

    /// <summary>A compaction that repeats everything which the deleted prefix of the journal may have said.</summary>
    public LogCompacted Compaction(SnapshotInfo snapshot, EntryId logBase, EntryId last) =>
        new(snapshot, logBase, last, TermState) { Incarnation = Incarnations.Own, Met = Incarnations.All, Founding = Founding };

    private void Adopt(Founding? founding)
    {
        if (founding is null || !Options.StoresFounding)
        {
            return;
        }

        Founding = founding;
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.MemberListCountsAtEveryStart)
        {
            return;
        }

#endif
        Options = Options with { Membership = founding.Joins ? StreamMembership.Empty : founding.Membership.WithAddressesOf(Configured) };
        Memberships.ReplaceInitial(Options.Membership);
    }

    /// <summary>An identity proves a committed entry, so members that know it elect nobody with an empty log.</summary>
    private void NoteFirstCommit()
    {
        if (Options.StoresFounding && Identity.IsGiven)
        {
            HeardOfCommit(LogIndex.Zero.Next);
        }
    }
}
