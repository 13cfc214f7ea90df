namespace RaftActors.Protocol;

/// <summary>
/// Keeps members of other streams out. Ids and addresses are used again by other clusters, and each of them may hold a leader with a higher
/// term; the identity of a stream (<see cref="StreamIdentity"/>) tells them apart.
/// See docs/internals/protocol.md, "A disk or address of another cluster".
/// </summary>
internal sealed class StreamGuard(RaftState state, LeaderReplication leader)
{
    /// <summary>
    /// The most senders that are reported for belonging to another stream or cluster. Further ones are refused silently, which bounds the
    /// memory and the log.
    /// </summary>
    private const int MaxReported = 64;

    /// <summary>
    /// The refused senders that have been reported, each with the stream identity that it sent, so that each is reported once.
    /// </summary>
    private readonly HashSet<(NodeId From, StreamIdentity Identity)> _reported = [];

    /// <summary>
    /// The stream identity that this member puts into its outgoing frames, so that receivers can reject messages of another cluster. It is
    /// <see cref="StreamIdentity.None"/> while the stream has none yet.
    /// </summary>
    public StreamIdentity Spoken => state.Identity.IsGiven ? state.Identity : StreamIdentity.None;

    /// <summary>
    /// Checks the stream identity in a message's frame, before the protocol sees its term. A member that has no identity yet adopts and
    /// stores that of a sender that it trusts.
    /// </summary>
    /// <returns>True if the message may belong to this stream; false if it is dropped.</returns>
    public bool Admits(RaftInput.Received received)
    {
        StreamIdentity theirs = received.Identity;
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.StreamsAreMixed)
        {
            return true;
        }

#endif
        bool offersIdentity = theirs.IsGiven && !state.Identity.IsGiven;
        if (state.Identity.IsAnotherThan(theirs) || (offersIdentity && !MayAdoptIdentityFrom(received.From)))
        {
            Refuse(received.From, theirs);
            return false;
        }

        // A joining member knows no other member. It belongs to the stream whose log it has begun to receive.
        bool isCertain = state.Membership.Find(received.From) is not null || state.Log.Last != EntryId.Zero;
        if (offersIdentity && isCertain)
        {
            state.PersistIdentity(theirs);
        }

        if (state.Leadership?.Find(received.From) is { } peer)
        {
            peer.HasSpoken = true;
        }

        return true;
    }

    /// <summary>
    /// Runs at the end of every step of a leader. If the stream was stored without an identity, it appends the entry that gives it one.
    /// Every peer must have spoken, and have the current membership: one that lags may not know this leader, and would not accept the
    /// identity from it.
    /// </summary>
    public void Continue(Leadership leadership)
    {
        bool isDue = !state.Identity.IsGiven && !state.Memberships.Identified.Identity.IsGiven
            && state.CommitIndex >= leadership.NoOp && leadership.Transfer is null;
        if (!isDue)
        {
            return;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!peer.HasSpoken || peer.Match < state.Memberships.CurrentIndex)
            {
                return;
            }
        }

        leader.AppendIdentity(leadership);
    }

    /// <summary>
    /// True if this member, which has no stream identity yet, may accept one from the sender: only from a member that it knows. An unknown
    /// sender may lead this stream by now, or another stream that had this member's address before, and only a known member can tell which.
    /// A node that was started to join knows nobody, and accepts any sender.
    /// </summary>
    private bool MayAdoptIdentityFrom(NodeId from) =>
        state.Options.Membership.Members.IsEmpty || state.Membership.Find(from) is not null;

    /// <summary>
    /// Reports a sender whose message is dropped for its stream identity, once for each sender and identity. If this member has an
    /// identity, it also sends one message back, so that the sender sees the mismatch too.
    /// </summary>
    private void Refuse(NodeId from, StreamIdentity theirs)
    {
        if (_reported.Count >= MaxReported || !_reported.Add((from, theirs)))
        {
            return;
        }

        state.Emit(new Effect.StrangerRefused(from, state.Identity, theirs));
        if (state.Identity.IsGiven)
        {
            // This frame's identity shows the sender the mismatch too. It is sent once, or the two would answer each other for ever.
            state.Send(from, new Introduction(state.Term, 0, Asks: false, []));
        }
    }
}
