namespace RaftActors.Protocol;

/// <summary>
/// Decides when a leader transfers leadership of its own accord: another voter would serve better, or has a higher priority. It never
/// steps down without a successor, so a stream in which no member can serve keeps its leader and its term.
/// </summary>
internal sealed class LeaderReview(RaftState state, Succession succession, LeadershipTransfers transfers)
{
    private const string Unreadable = "it cannot read what a follower needs";

    private Leadership? _reviewed;
    private NodeId _preferred;
    private TimeSpan _preferredSince;
    private NodeId _lastAsked;
    private TimeSpan _nextAttempt;
    private ApplyComparison _applying = new(state, succession);

    /// <summary>With each heartbeat.</summary>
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
            (_reviewed, _preferred, _applying) = (leadership, NodeId.None, new(state, succession));
        }

        if (IsStarvingFollowers(leadership))
        {
            transfers.HandOver(Unreadable);
        }
        else if (!YieldIfUnfit(leadership) && !state.Options.ManualElection && !YieldIfOutrun(leadership))
        {
            WatchPriorities(leadership);
        }
    }

    /// <summary>A leader that is not fit transfers to a fitter voter as soon as that has the committed log.</summary>
    /// <returns>True when a transfer has begun.</returns>
    public bool YieldIfUnfit(Leadership leadership)
    {
        return leadership.Transfer is null && (state is { Fitness: Fitness.Fit, DiskSpace: DiskSpace.Enough }
            ? state.HasSlowDisk && YieldToFasterDisk(leadership)
            : YieldToFitter(leadership));
    }

    /// <summary>A leader applies only what is on its own disk, so a slow one sets the pace although a quorum is faster.</summary>
    private bool YieldToFasterDisk(Leadership leadership)
    {
        // With these options, another leader would be no faster, or is not for this one to choose.
        if (state.Options is not { ManualElection: false, ApplyBeforeOwnDisk: false, FullConsensus: false }
            || state.Now < _nextAttempt || leadership.Change is not null || !succession.IsReplaceable(leadership)
            || Choose(leadership, peer => succession.IsFit(leadership, peer) && succession.IsPrompt(leadership, peer)) is not { } next)
        {
            return false;
        }

        transfers.Offer(leadership, next, "its disk is slow");
        return true;
    }

    /// <summary>A leader whose disk has stopped while the others store its entries is as good as frozen, and is replaced as soon.</summary>
    private bool YieldIfStalled(Leadership leadership)
    {
        RaftOptions options = state.Options;
        bool isPatient = options.ManualElection || options.ApplyBeforeOwnDisk;
        TimeSpan timeout = isPatient ? options.ElectionTimeoutMax * 1.5 : options.ElectionTimeoutMin;

        // Its own offer waits for this very disk. Its vote needs the disk too, so the others must be able to elect without it.
        if (leadership.Writes.FindStalled(timeout) is not { } stalled
            || leadership.Transfer is not (null or { Ticket: 0, ProbeToken: not null })
            || !succession.IsReplaceable(leadership)
            || Choose(leadership, peer => state.IsHeard(peer) && peer.Match >= state.CommitIndex) is not { } next)
        {
            return false;
        }

        state.Emit(stalled);
        transfers.Begin(leadership, next, "its journal does not answer", drains: false);
        return true;
    }

    /// <summary>
    /// No successor can be brought up to date, or a hung disk holds up both a follower and the leader's own writes, so that a quorum may be
    /// out of reach. The others hold every committed entry and do better without this leader.
    /// </summary>
    private bool IsStarvingFollowers(Leadership leadership)
    {
        bool isReadHung = state.Reads.Count > 0 && leadership.Peers.ToArray().Any(AwaitsHungRead);
        return (state.IsImpaired || isReadHung)
            && ((isReadHung && leadership.Writes.Hangs(state.Options.ElectionTimeoutMax)) || succession.Best(leadership, IsFed) is null)
            && succession.IsReplaceable(leadership);
    }

    private bool IsFed(PeerProgress peer) => state.IsHeard(peer) && peer.Flow.TimesUnreadable == 0 && !AwaitsHungRead(peer);

    /// <summary>With manual elections nobody might campaign, and a slow read is better than no leader.</summary>
    private bool AwaitsHungRead(PeerProgress peer) =>
        !state.Options.ManualElection && state.Reads.IsStuck(peer.Id, state.Options.ElectionTimeoutMax * 1.5);

    private bool YieldToFitter(Leadership leadership) => state switch
    {
        { CanServe: false } => Yield(leadership, "its state machine has failed", peer =>
            peer.State == PeerState.Replicating && state.IsHeard(peer) && peer.Match >= state.CommitIndex),
        { IsShuttingDown: true } => Yield(leadership, "it is shutting down", peer =>
            peer.State == PeerState.Replicating && succession.CanServe(leadership, peer)),
        _ => Yield(leadership, state.IsImpaired ? Unreadable : "its disk is full", peer => succession.IsFit(leadership, peer)),
    };

    /// <summary>A leader whose state machine hangs or is far behind makes every client wait.</summary>
    private bool YieldIfOutrun(Leadership leadership)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.SlowLeaderStays)
        {
            return false;
        }

#endif
        return _applying.IsLeaderFarBehind(leadership)
            && Yield(leadership, "its state machine is far behind", peer =>
                succession.CanServe(leadership, peer) && peer.Flow.LastApplied > state.AppliedIndex);
    }

    private bool Yield(Leadership leadership, string reason, Func<PeerProgress, bool> qualifies)
    {
        // Clients wait during a transfer, so a leader that still serves them pauses between attempts.
        if (state.Now < _nextAttempt && state.CanServe)
        {
            return false;
        }

        PeerProgress? next = Choose(leadership, qualifies);
        if (next is not null)
        {
            transfers.Begin(leadership, next, reason);
        }

        return next is not null;
    }

    /// <summary>The successor for an attempt that begins now; null if there is none.</summary>
    private PeerProgress? Choose(Leadership leadership, Func<PeerProgress, bool> qualifies)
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
    /// A voter with a higher priority takes over when it has been fit and up to date for long enough. After a failed transfer the wait
    /// begins again.
    /// </summary>
    private void WatchPriorities(Leadership leadership)
    {
        if (state.Options.PrioritySwitchAfter == TimeSpan.Zero || leadership.Change is not null)
        {
            return;
        }

        int best = state.Membership.Find(state.Self)?.Priority ?? 0;
        PeerProgress? wanted = null;
        foreach (Member member in state.Membership.Members)
        {
            if (member.Priority > best && leadership.Find(member.Id) is { } peer
                && succession.IsFit(leadership, peer) && succession.HasFastDisk(leadership, peer) && peer.Match >= state.CommitIndex)
            {
                best = member.Priority;
                wanted = peer;
            }
        }

        if ((wanted?.Id ?? NodeId.None) != _preferred)
        {
            _preferred = wanted?.Id ?? NodeId.None;
            _preferredSince = state.Now;
        }
        else if (wanted is not null && state.Now - _preferredSince >= state.Options.PrioritySwitchAfter)
        {
            _preferred = NodeId.None;
            transfers.Begin(leadership, wanted);
        }
    }
}
