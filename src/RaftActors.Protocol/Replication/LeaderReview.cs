namespace RaftActors.Protocol;

/// <summary>
/// Decides when a leader transfers leadership of its own accord: another voter would serve better, or has a higher priority. It never
/// steps down without a successor, so a stream in which no member can serve keeps its leader and its term.
/// </summary>
internal sealed class LeaderReview(RaftState state, Succession succession, LeadershipTransfers transfers)
{
    /// <summary>
    /// The logged reason for giving up leadership when the leader cannot read the entries or the snapshot that a follower needs.
    /// </summary>
    private const string Unreadable = "it cannot read what a follower needs";

    /// <summary>
    /// The leadership (one term as leader) that was last reviewed at a heartbeat; null before the first. When it changes, the observations
    /// of the earlier term are discarded: the preferred successor, and how far the state machine lags.
    /// </summary>
    private Leadership? _reviewed;

    /// <summary>The voter with a higher priority that is currently fit to take over; none if there is no such voter.</summary>
    private NodeId _preferred;

    /// <summary>
    /// Since when the voter with a higher priority has been fit to take over without interruption. Leadership is transferred to it once
    /// that has lasted for the configured time.
    /// </summary>
    private TimeSpan _preferredSince;

    /// <summary>The target of this member's last own transfer attempt. The next attempt prefers another voter.</summary>
    private NodeId _lastAsked;

    /// <summary>
    /// The earliest time for the next transfer on the leader's own initiative. Clients wait during a transfer, so attempts are spaced out.
    /// </summary>
    private TimeSpan _nextAttempt;

    /// <summary>Detects that this leader's state machine is far behind those of the other voters.</summary>
    private ApplyComparison _applyComparison = new(state, succession);

    /// <summary>
    /// Checks at each heartbeat whether this leader should give up leadership, and acts on the first reason that applies: a stalled disk,
    /// followers that it cannot serve, being unfit, a lagging state machine, or a voter with a higher priority. A transfer in progress is
    /// continued instead, unless the disk has stalled.
    /// </summary>
    public void OnHeartbeat(Leadership leadership)
    {
        if (YieldIfStalled(leadership))
        {
            return;
        }

        if (leadership.Transfer is { } transfer)
        {
            transfers.OnHeartbeat(leadership, transfer);
            return;
        }

        if (_reviewed != leadership)
        {
            _reviewed = leadership;
            _preferred = NodeId.None;
            _applyComparison = new ApplyComparison(state, succession);
        }

        if (IsStarvingFollowers(leadership))
        {
            transfers.HandOver(Unreadable);
            return;
        }

        if (YieldIfUnfit(leadership) || state.Options.ManualElection)
        {
            return;
        }

        if (!YieldIfApplyLags(leadership))
        {
            WatchPriorities(leadership);
        }
    }

    /// <summary>
    /// Begins a leadership transfer if this leader is unfit or has a full or slow disk, and a better voter is ready to take over. Does
    /// nothing while a transfer is in progress.
    /// </summary>
    /// <returns>True if a transfer has begun.</returns>
    public bool YieldIfUnfit(Leadership leadership)
    {
        if (leadership.Transfer is not null)
        {
            return false;
        }

        bool isFit = state is { Fitness: Fitness.Fit, DiskSpace: DiskSpace.Enough };
        return isFit ? state.HasSlowDisk && YieldToFasterDisk(leadership) : YieldToFitter(leadership);
    }

    /// <summary>
    /// Offers leadership to a fit voter with a fast disk. A leader applies only what is on its own disk, so a slow one sets the pace
    /// although a quorum is faster. Does nothing with options under which that would not help, soon after another attempt, during a
    /// membership change, or if the others could not elect a leader without this one.
    /// </summary>
    /// <returns>True if a transfer has begun.</returns>
    private bool YieldToFasterDisk(Leadership leadership)
    {
        // With these options, another leader would be no faster, or is not for this one to choose.
        if (state.Options.ManualElection || state.Options.ApplyBeforeOwnDisk || state.Options.FullConsensus)
        {
            return false;
        }

        if (state.Now < _nextAttempt || leadership.Change is not null || !succession.IsReplaceable(leadership))
        {
            return false;
        }

        PeerProgress? next = ChooseTarget(leadership, peer => succession.IsFit(leadership, peer) && succession.IsPrompt(leadership, peer));
        if (next is null)
        {
            return false;
        }

        transfers.Offer(leadership, next, "its disk is slow");
        return true;
    }

    /// <summary>
    /// Begins a leadership transfer if this leader's disk has stopped while the others store its entries. Such a leader answers no client,
    /// so it is replaced about as soon as a frozen one would be. Does nothing if the others could not elect a leader without this one, or
    /// no reachable voter has all committed entries.
    /// </summary>
    /// <returns>True if a transfer has begun.</returns>
    private bool YieldIfStalled(Leadership leadership)
    {
        RaftOptions options = state.Options;
        bool waitsLonger = options.ManualElection || options.ApplyBeforeOwnDisk;
        TimeSpan timeout = waitsLonger ? options.ElectionTimeoutMax * 1.5 : options.ElectionTimeoutMin;
        if (leadership.Writes.FindStalled(timeout) is not { } stalled)
        {
            return false;
        }

        // The leader's own offer may be replaced, because it waits for this very disk. The leader's vote needs the disk too, so the others
        // must be able to elect without it.
        bool mayBeginTransfer = leadership.Transfer is null or { Ticket: 0, ProbeToken: not null };
        if (!mayBeginTransfer || !succession.IsReplaceable(leadership))
        {
            return false;
        }

        PeerProgress? next = ChooseTarget(leadership, peer => state.IsHeard(peer) && peer.Match >= state.CommitIndex);
        if (next is null)
        {
            return false;
        }

        state.Emit(stalled);
        transfers.Begin(leadership, next, "its journal does not answer", drains: false);
        return true;
    }

    /// <summary>
    /// True if this leader should step down at once because it cannot read its storage. Either no successor can be brought up to date, or a
    /// hung disk holds up both a follower and the leader's own writes, so that a quorum may be out of reach. The others must be able to
    /// elect a leader; they hold every committed entry.
    /// </summary>
    private bool IsStarvingFollowers(Leadership leadership)
    {
        bool isReadHung = state.Reads.Count > 0 && leadership.Peers.ToArray().Any(AwaitsHungRead);
        if (!state.IsImpaired && !isReadHung)
        {
            return false;
        }

        bool isDiskHung = isReadHung && leadership.Writes.Hangs(state.Options.ElectionTimeoutMax);
        return (isDiskHung || succession.Best(leadership, CanCatchUp) is null) && succession.IsReplaceable(leadership);
    }

    /// <summary>
    /// True if this leader can bring the peer up to date: it is reachable, and the reads of what it needs neither fail nor hang.
    /// </summary>
    private bool CanCatchUp(PeerProgress peer) => state.IsHeard(peer) && peer.Flow.TimesUnreadable == 0 && !AwaitsHungRead(peer);

    /// <summary>
    /// True if the peer has waited for a journal read for well over an election timeout. Always false with manual elections: nobody might
    /// campaign then, and a slow read is better than no leader.
    /// </summary>
    private bool AwaitsHungRead(PeerProgress peer) =>
        !state.Options.ManualElection && state.Reads.IsStuck(peer.Id, state.Options.ElectionTimeoutMax * 1.5);

    /// <summary>
    /// Begins a transfer away from a leader whose state machine has failed, that is shutting down, or whose storage is unreadable or full.
    /// The worse the leader's condition, the less it demands of the successor.
    /// </summary>
    /// <returns>True if a transfer has begun.</returns>
    private bool YieldToFitter(Leadership leadership) => state switch
    {
        { CanServe: false } => Yield(leadership, "its state machine has failed", peer =>
            peer.State == PeerState.Replicating && state.IsHeard(peer) && peer.Match >= state.CommitIndex),
        { IsShuttingDown: true } => Yield(leadership, "it is shutting down", peer =>
            peer.State == PeerState.Replicating && succession.CanServe(leadership, peer)),
        { IsImpaired: true } => Yield(leadership, Unreadable, peer => succession.IsFit(leadership, peer)),
        _ => Yield(leadership, "its disk is full", peer => succession.IsFit(leadership, peer)),
    };

    /// <summary>
    /// Begins a transfer to a voter that has applied more, if this leader's state machine hangs or is far behind. Such a leader makes every
    /// client wait.
    /// </summary>
    /// <returns>True if a transfer has begun.</returns>
    private bool YieldIfApplyLags(Leadership leadership)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.SlowLeaderStays)
        {
            return false;
        }

#endif
        return _applyComparison.IsLeaderFarBehind(leadership)
            && Yield(leadership, "its state machine is far behind", peer =>
                succession.CanServe(leadership, peer) && peer.Flow.LastApplied > state.AppliedIndex);
    }

    /// <summary>Begins a leadership transfer to the best peer that <paramref name="qualifies"/>, with a reason for the log.</summary>
    /// <returns>False if there is no such peer, or the last attempt was too recent.</returns>
    private bool Yield(Leadership leadership, string reason, Func<PeerProgress, bool> qualifies)
    {
        // Clients wait during a transfer, so a leader that still serves them pauses between attempts.
        if (state.Now < _nextAttempt && state.CanServe)
        {
            return false;
        }

        PeerProgress? next = ChooseTarget(leadership, qualifies);
        if (next is not null)
        {
            transfers.Begin(leadership, next, reason);
        }

        return next is not null;
    }

    /// <summary>
    /// Chooses the target of a transfer that begins now, and records the attempt, so that the next one waits and prefers another voter.
    /// Returns null if no peer qualifies.
    /// </summary>
    private PeerProgress? ChooseTarget(Leadership leadership, Func<PeerProgress, bool> qualifies)
    {
        // A voter that was asked in vain may be unable to reach the others.
        PeerProgress? next = succession.Best(leadership, p => p.Id != _lastAsked && qualifies(p)) ?? succession.Best(leadership, qualifies);
        if (next is not null)
        {
            _lastAsked = next.Id;
            _nextAttempt = state.Now + (3 * state.Options.ElectionTimeoutMax);
        }

        return next;
    }

    /// <summary>
    /// Transfers leadership to the voter with the highest priority above this leader's, once it has been fit and up to date for
    /// <see cref="RaftOptions.PrioritySwitchAfter"/>. After a failed transfer that wait begins again. Does nothing if that time is zero, or
    /// during a membership change.
    /// </summary>
    private void WatchPriorities(Leadership leadership)
    {
        if (state.Options.PrioritySwitchAfter == TimeSpan.Zero || leadership.Change is not null)
        {
            return;
        }

        PeerProgress? wanted = FindPreferred(leadership);
        NodeId wantedId = wanted?.Id ?? NodeId.None;
        if (wantedId != _preferred)
        {
            _preferred = wantedId;
            _preferredSince = state.Now;
        }
        else if (wanted is not null && state.Now - _preferredSince >= state.Options.PrioritySwitchAfter)
        {
            _preferred = NodeId.None;
            transfers.Begin(leadership, wanted);
        }
    }

    /// <summary>
    /// Returns the voter with the highest priority above this leader's that is fit, has a fast disk and has all committed entries; null if
    /// there is none.
    /// </summary>
    private PeerProgress? FindPreferred(Leadership leadership)
    {
        int bestPriority = state.Membership.Find(state.Self)?.Priority ?? 0;
        PeerProgress? best = null;
        foreach (Member member in state.Membership.Members)
        {
            if (member.Priority <= bestPriority || leadership.Find(member.Id) is not { } peer)
            {
                continue;
            }

            if (succession.IsFit(leadership, peer) && succession.HasFastDisk(leadership, peer) && peer.Match >= state.CommitIndex)
            {
                bestPriority = member.Priority;
                best = peer;
            }
        }

        return best;
    }
}
