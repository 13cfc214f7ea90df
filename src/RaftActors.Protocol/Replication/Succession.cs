namespace RaftActors.Protocol;

/// <summary>
/// The one rule for who may take over from a leader. Transfers, priorities, balancing, shutdown and leaders that cannot serve all ask here.
/// </summary>
internal sealed class Succession(RaftState state)
{
    /// <summary>A full voter whose state machine runs and that is not shutting down, as far as the leader knows.</summary>
    public bool MayLead(PeerProgress peer) => IsElectable(peer) && peer.Flow.Fitness != Fitness.Stopped;

    /// <summary>It would serve clients as soon as it led: it answers, and its state machine is as far as the leader's.</summary>
    public bool CanServe(Leadership leadership, PeerProgress peer) => MayLead(peer) && state.IsHeard(peer) && KeepsUp(leadership, peer);

    /// <summary>It can serve, and nothing is known against it. Only such a member gets leadership from a leader that works.</summary>
    public bool IsFit(Leadership leadership, PeerProgress peer) =>
        CanServe(leadership, peer)
        && peer is { State: PeerState.Replicating, Flow: { Fitness: Fitness.Fit, IsHeld: false, IsDiskFull: false } };

    /// <summary>Its disk confirms appends about as quickly as those of the other voters, or within a heartbeat.</summary>
    public bool IsPrompt(Leadership leadership, PeerProgress peer)
    {
        TimeSpan quickest = peer.InFlight.AnswerTime;
        foreach (PeerProgress other in leadership.Peers)
        {
            if (other.InFlight.AnswerTime > TimeSpan.Zero && other.InFlight.AnswerTime < quickest && IsElectable(other))
            {
                quickest = other.InFlight.AnswerTime;
            }
        }

        TimeSpan limit = (2 * quickest) + state.Options.HeartbeatInterval;
        return peer.InFlight.AnswerTime <= limit && !peer.IsStalled(state.Now, limit) && HasFastDisk(leadership, peer);
    }

    /// <summary>
    /// Its disk has not lately been clearly slower than another voter's. Its distance does not count. A member that has not led since its
    /// start, or runs release 0.4.0 or earlier, does not report a slow disk itself.
    /// </summary>
    public bool HasFastDisk(Leadership leadership, PeerProgress peer)
    {
        TimeSpan own = RecentAnswerTime(peer) - (peer.RoundTrip.Estimate ?? TimeSpan.Zero);
        foreach (PeerProgress other in leadership.Peers)
        {
            if (other != peer && IsElectable(other) && state.IsHeard(other) && RecentAnswerTime(other) is { Ticks: > 0 } time
                && own >= OwnWrites.LimitFor(state.Options, time) + (state.Options.HeartbeatInterval / 4))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The best of the peers that may lead; null when there is none.</summary>
    /// <param name="leadership">This leader's.</param>
    /// <param name="qualifies">A further condition.</param>
    public PeerProgress? Best(Leadership leadership, Func<PeerProgress, bool>? qualifies = null)
    {
        PeerProgress? best = null;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (MayLead(peer) && qualifies?.Invoke(peer) != false
                && (best is null || Rank(leadership, peer).CompareTo(Rank(leadership, best)) > 0))
            {
                best = peer;
            }
        }

        return best;
    }

    /// <summary>Some peer may lead, and the voters that answer could elect it without this member's vote.</summary>
    public bool IsReplaceable(Leadership leadership)
    {
        Dictionary<NodeId, bool> votes = [];
        foreach (PeerProgress peer in leadership.Peers)
        {
            votes[peer.Id] = state.IsHeard(peer) && !peer.IsAnotherIncarnation;
        }

        return Best(leadership, state.IsHeard) is not null && JointQuorum.Count(state.Membership, votes) == QuorumOutcome.Won;
    }

    public bool IsElectable(PeerProgress peer) =>
        state.Membership.Find(peer.Id) is { Kind: MemberKind.Voter } && !peer.IsAnotherIncarnation;

    public bool HasWholeLog(PeerProgress peer) => peer.Match == state.Log.Last.Index;

    /// <summary>Zero if it has had nothing to store for long, since its disk may have recovered.</summary>
    private TimeSpan RecentAnswerTime(PeerProgress peer) =>
        state.Now - peer.InFlight.AnsweredAt < 5 * state.Options.ElectionTimeoutMax ? peer.InFlight.AnswerTime : TimeSpan.Zero;

    private static bool KeepsUp(Leadership leadership, PeerProgress peer)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.TransferIgnoresBacklog)
        {
            return true;
        }

#endif
        return peer.Flow.LastApplied >= leadership.Applied.Before(peer.Flow.LastToken);
    }

    private (bool, bool, int, long, int, long) Rank(Leadership leadership, PeerProgress peer) =>
    (
        CanServe(leadership, peer),
        state.IsHeard(peer),
        -(int)peer.Flow.Fitness,
        peer.Match.Value,
        state.Membership.Find(peer.Id)!.Priority,
        peer.LastHeard.Ticks
    );
}
