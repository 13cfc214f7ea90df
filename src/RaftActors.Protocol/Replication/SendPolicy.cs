namespace RaftActors.Protocol;

/// <summary>
/// Decides when a leader holds entries back from a peer, so that they travel in fewer and larger appends. It sends nothing itself, and has
/// no effect on what counts as committed.
/// </summary>
/// <remarks>
/// Coalescing is Nagle's algorithm for appends. A peer that a quorum can do without gets deferred batches (Moraru, Andersen, Kaminsky:
/// There Is More Consensus in Egalitarian Parliaments, SOSP 2013, "thrifty").
/// </remarks>
internal sealed class SendPolicy(RaftState state)
{
    /// <summary>
    /// The leader defers batches (holds them back, to send several in one append) only if this many fit into such an append. With fewer,
    /// copying them costs more than it saves.
    /// </summary>
    private const int MinBatches = 6;

    /// <summary>
    /// The longest time for which a batch is deferred: held back from a peer that the quorum can do without, to travel with later ones. It
    /// is also the time within which a peer has to acknowledge an append to count as prompt.
    /// </summary>
    private TimeSpan MaxDeferral =>
        TimeSpan.FromTicks(Math.Min(state.Options.SpareAppendsFor.Ticks, state.Options.HeartbeatInterval.Ticks));

    /// <summary>
    /// True if the peer's next entries are held back for now, so that they travel with later ones in one append and one sync. That applies
    /// to a deferred peer (one that the quorum can do without), and, unless the send is urgent, to a near peer that lacks little and will
    /// soon answer an append in flight. If that answer is late, something may be lost, so the next append is sent to find out.
    /// </summary>
    public bool HoldsBack(Leadership leadership, PeerProgress peer, bool isUrgent)
    {
        if (TryDefer(leadership, peer))
        {
            return true;
        }

        if (isUrgent || peer.InFlight.Count == 0 || peer.IsStalled(state.Now, state.Options.HeartbeatInterval))
        {
            return false;
        }

        return IsNear(peer) && state.Log.BytesAfter(peer.Next.Previous) < state.Options.CoalesceAppendsBelow;
    }

    /// <summary>
    /// Chooses which peers get deferred batches (several at once, a little later): the slowest ones, as long as the rest still form a
    /// prompt quorum. Called with each heartbeat, and when that quorum is overdue. At a low write rate no peer is deferred, because its
    /// appends would only be later, not larger.
    /// </summary>
    public void ChooseDeferredPeers(Leadership leadership)
    {
        if (state.Options.SpareAppendsBelow == 0 || leadership.Rate.PerSecond < state.Options.SpareAppendsFromRate)
        {
            DeferNobody(leadership);
            return;
        }

        PeerProgress[] slowestFirst =
        [
            .. leadership.Peers.ToArray()
                .OrderByDescending(Slowness)
                .ThenByDescending(p => p.Flow.IsDeferred)
                .ThenByDescending(p => p.Id),
        ];
        DeferNobody(leadership);
        foreach (PeerProgress peer in slowestFirst)
        {
            if (!NeedsEntriesAtOnce(peer))
            {
                // Defer the peer on trial, and keep that only if the quorum can do without it.
                peer.Flow.IsDeferred = true;
                peer.Flow.IsDeferred = IsQuorumPrompt(leadership);
            }
        }
    }

    /// <summary>
    /// Returns the sort key by which peers are chosen for deferred batches (several at once, a little later), highest first: the answer
    /// time in ticks, or the maximum for a peer that is not prompt. A deferred peer's time counts double, so that the choice changes only
    /// for a clear gain.
    /// </summary>
    private long Slowness(PeerProgress peer)
    {
        if (!IsPrompt(peer))
        {
            return long.MaxValue;
        }

        return peer.InFlight.AnswerTime.Ticks * (peer.Flow.IsDeferred ? 2 : 1);
    }

    /// <summary>
    /// True if a peer must not get deferred batches (several at once, a little later): it has to learn of its removal, has a higher
    /// priority and so is to take over from this leader, or has recently served a linearizable read.
    /// </summary>
    private bool NeedsEntriesAtOnce(PeerProgress peer)
    {
        int ownPriority = state.Membership.Find(state.Self)?.Priority ?? 0;
        return peer.IsLeaving
            || state.Membership.Find(peer.Id)?.Priority > ownPriority
            || state.Now - peer.Flow.ReadAt < state.Options.ElectionTimeoutMin;
    }

    /// <summary>
    /// True if the voters that get their entries at once and answer in time are enough to commit, so that deferring the others delays
    /// nothing.
    /// </summary>
    public bool IsQuorumPrompt(Leadership leadership) =>
        JointQuorum.HighestReached(state.Membership, QuorumKind.Commit, (Policy: this, leadership), static (leader, id) =>
            leader.Policy.CountsAsPrompt(leader.leadership, id) ? 1 : 0) > 0;

    /// <summary>
    /// True if a voter counts towards the quorum that has to commit while entries are held back from the other peers: a peer that gets its
    /// entries at once and answers in time. The leader counts itself if results wait for its disk anyway, which they do not with
    /// <see cref="RaftOptions.ApplyBeforeOwnDisk"/>.
    /// </summary>
    private bool CountsAsPrompt(Leadership leadership, NodeId id)
    {
        if (id == state.Self)
        {
            return !state.Options.ApplyBeforeOwnDisk;
        }

        return leadership.Find(id) is { Flow.IsDeferred: false } peer && IsPrompt(peer);
    }

    /// <summary>Clears the choice of deferred peers, so that all get their entries at once.</summary>
    private static void DeferNobody(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            peer.Flow.IsDeferred = false;
        }
    }

    /// <summary>
    /// Holds back the entries that a peer lacks, to send them later in one append, if it was chosen for deferred batches and nothing
    /// depends on it, and starts the timer that bounds the delay. If a chosen peer cannot be deferred now, everything in the log is marked
    /// to be sent to it.
    /// </summary>
    /// <returns>True if the entries are deferred.</returns>
    private bool TryDefer(Leadership leadership, PeerProgress peer)
    {
        if (!peer.Flow.IsDeferred || peer.Next <= peer.Flow.FlushUpTo)
        {
            return false;
        }

        bool mayDefer = !peer.IsLeaving
            && IsNear(peer)
            && IsWorthDeferring(peer)
            && IsDeferringAllowed(leadership)
            && IsQuorumPrompt(leadership);
        if (!mayDefer)
        {
            peer.Flow.FlushUpTo = state.Log.Last.Index;
            return false;
        }

        if (!state.Timers.IsRunning(RaftTimer.Spared))
        {
            state.Timers.Start(RaftTimer.Spared, MaxDeferral);
        }

        return true;
    }

    /// <summary>
    /// True if holding entries back from the peer would save appends: it lacks fewer bytes than one such larger append holds, and the
    /// newest batch is so small that several fit into it.
    /// </summary>
    private bool IsWorthDeferring(PeerProgress peer) =>
        state.Log.BytesAfter(peer.Next.Previous) < state.Options.SpareAppendsBelow
        && state.Log.BatchAt(state.Log.Last.Index) is { } newest
        && newest.Encoded.Length * (long)MinBatches <= state.Options.SpareAppendsBelow;

    /// <summary>
    /// True if the stream's state allows deferred batches: holding entries back from peers that the quorum can do without. It does not when
    /// every peer's progress matters: with full consensus or lag limits, during a transfer or a membership change, and before the leader's
    /// no-op is committed.
    /// </summary>
    private bool IsDeferringAllowed(Leadership leadership) =>
        !state.Options.FullConsensus
        && !Pacing.IsOn(state.Options)
        && leadership.Transfer is null
        && leadership.Change is null
        && !state.Membership.IsJoint
        && state.CommitIndex >= leadership.NoOp
        && state.CommitIndex >= state.Memberships.CurrentIndex;

    /// <summary>
    /// True if the peer can be relied on for a quick acknowledgement: it is near, is replicated to from memory with room in its window, and
    /// has no overdue append.
    /// </summary>
    private bool IsPrompt(PeerProgress peer) =>
        peer.State == PeerState.Replicating
        && !peer.IsLeaving
        && !peer.Flow.IsHeld
        && IsNear(peer)
        && (peer.InFlight.HasRoom || peer.Next > state.Log.Last.Index)
        && peer.Next >= state.Log.FirstInMemory
        && !(peer.InFlight.OldestAt is { } sent && state.Now - sent >= MaxDeferral);

    /// <summary>
    /// True if the network round trip to the peer is measured and short (<see cref="RaftOptions.CoalesceAppendsRoundTrip"/>). Entries are
    /// held back only for such peers.
    /// </summary>
    private bool IsNear(PeerProgress peer) => peer.RoundTrip.Estimate <= state.Options.CoalesceAppendsRoundTrip;
}
