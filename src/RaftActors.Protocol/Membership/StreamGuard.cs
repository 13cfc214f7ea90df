namespace RaftActors.Protocol;

/// <summary>
/// Keeps members of other streams out. Ids and addresses are used again by other clusters, and each of them may hold a leader with a higher
/// term; the identity of a stream (<see cref="StreamIdentity"/>) tells them apart.
/// See docs/internals/protocol.md, "A disk or address of another cluster".
/// </summary>
internal sealed class StreamGuard(RaftState state, LeaderReplication leader)
{
    private const int MaxTold = 64;

    private readonly HashSet<(NodeId From, StreamIdentity Met)> _told = [];

    /// <summary>What this member's frames say.</summary>
    public StreamIdentity Spoken =>
        !state.Options.Identifies ? StreamIdentity.Unknown : state.Identity.IsGiven ? state.Identity : StreamIdentity.None;

    /// <summary>Looks for which stream a message was meant, before anything else is looked at.</summary>
    /// <returns>True when it may be of this one.</returns>
    public bool Admits(RaftInput.Received received)
    {
        StreamIdentity met = received.Identity;
        if (!state.Options.Identifies || met == StreamIdentity.Unknown)
        {
            return true;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.StreamsAreMixed)
        {
            return true;
        }

#endif
        if (state.Identity.IsAnotherThan(met) || (met.IsGiven && !state.Identity.IsGiven && !MayTell(received.From)))
        {
            Refuse(received.From, met);
            return false;
        }

        // Who joins belongs to the stream whose log it has begun to take.
        bool isCertain = state.Membership.Find(received.From) is not null || state.Log.Last != EntryId.Zero;
        if (met.IsGiven && !state.Identity.IsGiven && isCertain)
        {
            state.PersistIdentity(met);
        }

        if (state.Leadership?.Find(received.From) is { } peer)
        {
            peer.KnowsIdentities = true;
        }

        return true;
    }

    /// <summary>
    /// At the end of every step of a leader: a stream that was stored without an identity gets one when every member is there and knows
    /// what it is. Before, one of them could forget it with its next snapshot, and give the stream another one when it leads. Every member
    /// must also have the present membership: one that is behind may not know this leader, and would not believe its identity.
    /// </summary>
    public void Continue(Leadership leadership)
    {
        bool isDue = state.Options.Identifies && !state.Identity.IsGiven && !state.Memberships.Identified.Identity.IsGiven
            && state.CommitIndex >= leadership.NoOp && leadership.Transfer is null;
        if (!isDue)
        {
            return;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!peer.KnowsIdentities || peer.Match < state.Memberships.CurrentIndex)
            {
                return;
            }
        }

        leader.AppendIdentity(leadership);
    }

    /// <summary>
    /// A member without an identity takes it from those that it knows. Anyone who is none of them may lead the stream by now, or quite
    /// another one that had this member's address before: that is not known until a member has told. Who was started to join knows nobody,
    /// and hears the one that takes it in.
    /// </summary>
    private bool MayTell(NodeId from) => state.Options.Membership.Members.IsEmpty || state.Membership.Find(from) is not null;

    private void Refuse(NodeId from, StreamIdentity met)
    {
        if (_told.Count >= MaxTold || !_told.Add((from, met)))
        {
            return;
        }

        state.Emit(new Effect.StrangerRefused(from, state.Identity, met));
        if (state.Identity.IsGiven)
        {
            // So that the other side hears of it too; once, or two members would play ball.
            state.Send(from, new Introduction(state.Term, 0, Asks: false, []));
        }
    }
}
