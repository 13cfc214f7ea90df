namespace RaftActors.Protocol;

// The founding record, which takes the place of the configured membership.
internal sealed partial class RaftState
{
    /// <summary>
    /// The membership in the settings with which this member was started; empty for a member that was told to join. Once the members that
    /// founded the stream are stored, they take its place.
    /// </summary>
    public StreamMembership Configured { get; }

    /// <summary>
    /// The stored record of the members that the stream was founded with. It takes the place of the configured membership. Null while this
    /// member is empty and has not heard enough from the listed nodes.
    /// </summary>
    public Founding? Founding { get; private set; }

    /// <summary>
    /// True while this member has yet to store its founding record, which names the members that the stream began with. It may ask for
    /// pre-votes, which bind nobody, and do nothing else.
    /// </summary>
    public bool IsUnfounded => Founding is null;

    /// <summary>
    /// The stream's random identity, or else the one that an uncommitted entry of this log proposes; unset if there is neither. Members
    /// compare it when they meet, to tell whether their logs belong to the same cluster.
    /// </summary>
    public StreamIdentity LogIdentity => Identity.IsGiven ? Identity : Memberships.Identified.Identity;

    /// <summary>
    /// True if this member has not stored the founding record (the members that the stream began with), and a campaign would cast a real
    /// vote at once, because there is no pre-vote or no other voter. It must not campaign then.
    /// </summary>
    private bool WouldVoteUnfounded => IsUnfounded && (!Options.PreVote || Membership.Voters.Length == 1);

    /// <summary>
    /// Creates the journal event for a log compaction. It repeats the term, the vote, the incarnation IDs (which identify the members'
    /// journals) and the record of the founding members, because the events before it will be deleted.
    /// </summary>
    public LogCompacted Compaction(SnapshotInfo snapshot, EntryId logBase, EntryId last) =>
        new(snapshot, logBase, last, TermState) { Incarnation = Incarnations.Own, Met = Incarnations.All, Founding = Founding };

    /// <summary>
    /// Takes a founding record (the members that the stream began with) from a journal event, and makes its members the initial membership
    /// in place of the configured ones. So a changed member list in the settings cannot change who votes. Does nothing if there is no
    /// record.
    /// </summary>
    private void AdoptFounding(Founding? founding)
    {
        if (founding is null)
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

    /// <summary>
    /// Records that index 1 is committed if the stream's identity is known, since an identity proves a committed entry. This member then
    /// votes for no candidate with an empty log.
    /// </summary>
    private void NoteFirstCommit()
    {
        if (Identity.IsGiven)
        {
            HeardOfCommit(LogIndex.Zero.Next);
        }
    }
}
