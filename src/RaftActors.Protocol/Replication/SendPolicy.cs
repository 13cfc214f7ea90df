namespace RaftActors.Protocol;

/// <summary>
/// Decides when a leader holds entries back from a peer, so that they travel in fewer and larger appends. It sends nothing itself, and has
/// no effect on what counts as committed.
/// </summary>
/// <remarks>
/// Coalescing is Nagle's algorithm for appends. A peer that a quorum can do without is spared: it gets deferred batches (Moraru, Andersen,
/// Kaminsky: There Is More Consensus in Egalitarian Parliaments, SOSP 2013, "thrifty").
/// </remarks>
internal sealed class SendPolicy(RaftState state)
{
    /// <summary>A deferred append must hold this many batches, or copying them costs more than it saves.</summary>
    private const int MinBatches = 6;

    /// <summary>How long anything is kept back, and how long a prompt peer may take for its answer.</summary>
    private TimeSpan MaxDeferral =>
        TimeSpan.FromTicks(Math.Min(state.Options.SpareAppendsFor.Ticks, state.Options.HeartbeatInterval.Ticks));

    /// <summary>
    /// The peer lacks little, and the answer to what is in flight will come soon: what arrives until then goes as one append, with one
    /// sync. If the answer is late, something may be lost, and the next append shows it. A spared peer waits even with nothing in flight.
    /// </summary>
    public bool WaitsForMore(Leadership leadership, PeerProgress peer, bool isUrgent) =>
        IsSpared(leadership, peer)
        || (peer.InFlight.Count > 0
        && !isUrgent
        && !peer.IsStalled(state.Now, state.Options.HeartbeatInterval)
        && IsNear(peer)
        && state.Log.BytesBehind(peer.Next.Previous) < state.Options.CoalesceAppendsBelow);

    /// <summary>
    /// With each heartbeat, and when a prompt peer is overdue: chooses who is spared. Somebody stays spared until it answers in less than
    /// half of the time of one that is not; anyone who is overdue is spared first.
    /// </summary>
    public void ReviewSpared(Leadership leadership)
    {
        if (state.Options.SpareAppendsBelow == 0 || leadership.Rate.PerSecond < state.Options.SpareAppendsFromRate)
        {
            // Where little is written, portions would be no larger, only later.
            SpareNobody(leadership);
            return;
        }

        int ownPriority = state.Membership.Find(state.Self)?.Priority ?? 0;
        PeerProgress[] leastWanted =
        [
            .. leadership.Peers.ToArray()
                .OrderByDescending(p => IsPrompt(p) ? p.InFlight.AnswerTime.Ticks * (p.Flow.IsSpared ? 2 : 1) : long.MaxValue)
                .ThenByDescending(p => p.Flow.IsSpared)
                .ThenByDescending(p => p.Id),
        ];
        SpareNobody(leadership);
        foreach (PeerProgress peer in leastWanted)
        {
            // One that is to lead in place of this member is to be as far as this one.
            bool isWanted = peer.IsLeaving
                || state.Membership.Find(peer.Id)?.Priority > ownPriority
                || state.Now - peer.Flow.ReadAt < state.Options.ElectionTimeoutMin;
            peer.Flow.IsSpared = !isWanted;
            peer.Flow.IsSpared = !isWanted && IsQuorumPrompt(leadership);
        }
    }

    /// <summary>
    /// The prompt peers that are not spared are enough to commit. The leader's own disk counts with them if results wait for it anyway,
    /// which they do not with <see cref="RaftOptions.ApplyBeforeOwnDisk"/>.
    /// </summary>
    public bool IsQuorumPrompt(Leadership leadership) =>
        JointQuorum.HighestReached(state.Membership, QuorumKind.Commit, (Policy: this, leadership), static (leader, id) =>
            leader.Policy.CountsAsPrompt(leader.leadership, id) ? 1 : 0) > 0;

    private bool CountsAsPrompt(Leadership leadership, NodeId id) =>
        id == state.Self ? !state.Options.ApplyBeforeOwnDisk : leadership.Find(id) is { Flow.IsSpared: false } peer && IsPrompt(peer);

    private static void SpareNobody(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            peer.Flow.IsSpared = false;
        }
    }

    /// <summary>What the peer lacks is kept back: it is little, and nothing depends on it.</summary>
    private bool IsSpared(Leadership leadership, PeerProgress peer)
    {
        if (!peer.Flow.IsSpared || peer.Next <= peer.Flow.OwedUpTo)
        {
            return false;
        }

        bool isSpared = !peer.IsLeaving
            && IsNear(peer)
            && state.Log.BytesBehind(peer.Next.Previous) < state.Options.SpareAppendsBelow
            && state.Log.BatchAt(state.Log.Last.Index) is { } newest
            && newest.Encoded.Length * (long)MinBatches <= state.Options.SpareAppendsBelow
            && MaySpare(leadership)
            && IsQuorumPrompt(leadership);
        if (!isSpared)
        {
            peer.Flow.OwedUpTo = state.Log.Last.Index;
        }
        else if (!state.Timers.IsRunning(RaftTimer.Spared))
        {
            state.Timers.Start(RaftTimer.Spared, MaxDeferral);
        }

        return isSpared;
    }

    /// <summary>
    /// No while a commit needs everybody, the slowest sets the pace, leadership is handed over, or who belongs to the stream is about to
    /// change.
    /// </summary>
    private bool MaySpare(Leadership leadership) =>
        !state.Options.FullConsensus
        && !Pacing.IsOn(state.Options)
        && leadership.Transfer is null
        && leadership.Change is null
        && !state.Membership.IsJoint
        && state.CommitIndex >= leadership.NoOp
        && state.CommitIndex >= state.Memberships.CurrentIndex;

    /// <summary>It gets entries as they come, and has answered in time so far.</summary>
    private bool IsPrompt(PeerProgress peer) =>
        peer.State == PeerState.Replicating
        && !peer.IsLeaving
        && !peer.Flow.IsHeld
        && IsNear(peer)
        && (peer.InFlight.HasRoom || peer.Next > state.Log.Last.Index)
        && peer.Next >= state.Log.FirstInMemory
        && !(peer.InFlight.OldestAt is { } sent && state.Now - sent >= MaxDeferral);

    private bool IsNear(PeerProgress peer) => peer.RoundTrip.Estimate <= state.Options.CoalesceAppendsRoundTrip;
}
