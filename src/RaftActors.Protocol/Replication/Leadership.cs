namespace RaftActors.Protocol;

/// <summary>What only a leader has. Made when a member begins to lead and forgotten when it ends.</summary>
internal sealed class Leadership
{
    private PeerProgress[] _peers;

    /// <summary>Begins to lead.</summary>
    /// <param name="state">The member.</param>
    /// <param name="noOp">Where the first entry of the term will stand.</param>
    public Leadership(RaftState state, LogIndex noOp)
    {
        NoOp = noOp;
        IsHealing = state.Membership.HealingRecord is not null;

        // Nobody has asked for anything yet: the stream may rest as soon as everybody has what there is.
        BusyAt = state.Now - state.Options.QuiesceAfter;
        Rate = new BatchRate(state.Now);

        Applied.Add(NextToken, state.AppliedIndex);
        Lease = new LeaderLease(state);
        Reads = new ReadQueue(state);
        Writes = new OwnWrites(state);
        Proposals = new UncommittedProposals(state.Options);
        _peers = [.. state.Membership.Peers(state.Self).Select(id => new PeerProgress(id, noOp, NextToken, state.Now, state.Options))];
        foreach (PeerProgress peer in _peers)
        {
            // Nobody is known to be gone; who comes later has to catch up first.
            peer.Flow.IsWaitedFor = true;
        }
    }

    /// <summary>The first entry of the term. Once it is committed, so is everything before it (Raft paper section 8).</summary>
    public LogIndex NoOp { get; }

    /// <summary>The token of the next append message.</summary>
    public ulong NextToken { get; private set; } = 1;

    /// <summary>Reads that wait for their confirmation.</summary>
    public ReadQueue Reads { get; }

    /// <summary>When something happened last that is more than heartbeats and their answers.</summary>
    public TimeSpan BusyAt { get; set; }

    /// <summary>Node heartbeats keep the followers from campaigning (<see cref="HeartbeatPolicy"/>).</summary>
    public bool ReliesOnNodeHeartbeats { get; set; }

    /// <summary>Messages from this token on were sent after the last heartbeats.</summary>
    public ulong FirstTokenSinceHeartbeat { get; set; } = 1;

    /// <summary>How far its state machine was lately.</summary>
    public AppliedHistory Applied { get; } = new();

    /// <summary>How its disk compares with those of its followers.</summary>
    public OwnWrites Writes { get; }

    /// <summary>How many batches clients bring.</summary>
    public BatchRate Rate { get; }

    /// <summary>How often those that are away were asked in vain since the stream rests, as far as that matters.</summary>
    public int AbsentAsked { get; set; }

    /// <summary>How much of what is committed idle peers may be told (<see cref="RaftOptions.CommitNoticesAfterApply"/>).</summary>
    public LogIndex MayBeTold { get; set; }

    /// <inheritdoc cref="RaftInput.TellCommits.Limit"/>
    public Func<LogIndex, LogIndex?>? CommitLimit { get; set; }

    /// <summary>What clients wait for.</summary>
    public UncommittedProposals Proposals { get; }

    /// <summary>Full consensus: its own disk keeps up, so nothing is committed that it does not have.</summary>
    public bool WaitsForItself { get; set; } = true;

    /// <summary>Full consensus: what a quorum has and somebody else holds back, and since when it was seen to.</summary>
    public (LogIndex Index, TimeSpan Since)? HeldBack { get; set; }

    /// <summary>Full consensus: what was committed at the last look.</summary>
    public LogIndex CommittedBefore { get; set; }

    /// <summary>The change of the membership that is under way; null when there is none.</summary>
    public PendingChange? Change { get; set; }

    /// <summary>A member is being healed, or waits for it. The leader then keeps sending its own heartbeats.</summary>
    public bool IsHealing { get; set; }

    /// <summary>The transfer that is under way; null when there is none.</summary>
    public PendingTransfer? Transfer { get; set; }

    /// <summary>True for a log-only voter, which leads only until somebody else can.</summary>
    public bool TakesCare => Transfer is { TakesCare: true };

    /// <summary>Everybody else in the stream, voters and learners, and for a while those that were removed, so that they learn it.</summary>
    public ReadOnlySpan<PeerProgress> Peers => _peers;

    /// <summary>A token for one append message.</summary>
    public ulong TakeToken()
    {
        Lease.Sending(NextToken);
        return NextToken++;
    }

    /// <summary>For how long nobody else can lead.</summary>
    public LeaderLease Lease { get; }

    /// <summary>The progress of one peer; null for strangers.</summary>
    public PeerProgress? Find(NodeId id)
    {
        foreach (PeerProgress peer in _peers)
        {
            if (peer.Id == id)
            {
                return peer;
            }
        }

        return null;
    }

    /// <summary>Another membership is in force: newcomers are probed, and who is gone is told so for two election timeouts more.</summary>
    public void Adopt(RaftState state)
    {
        List<PeerProgress> peers = [];
        foreach (NodeId id in state.Membership.Peers(state.Self))
        {
            // Who comes back may have lost its journal: nothing that was known of it counts.
            PeerProgress? known = Find(id);
            if (known is { IsLeaving: true })
            {
                Forget(state, known);
                known = null;
            }

            peers.Add(known ?? new PeerProgress(id, state.Log.Last.Index.Next, NextToken, state.Now, state.Options));
        }

        foreach (PeerProgress peer in _peers)
        {
            if (state.Membership.Find(peer.Id) is null)
            {
                peer.Leave(state.Now + (2 * state.Options.ElectionTimeoutMax));
                peers.Add(peer);
            }
        }

        _peers = [.. peers.OrderBy(peer => peer.Id)];
    }

    /// <summary>Forgets those that were removed and have been told, or had time enough.</summary>
    public void ForgetLeft(RaftState state)
    {
        LogIndex membership = state.Memberships.CurrentIndex;
        foreach (PeerProgress peer in _peers)
        {
            bool knows = membership <= state.CommitIndex && peer.Match >= membership && peer.CommitSent >= membership;
            if (peer.IsLeaving && (knows || state.Now >= peer.LeavesAt))
            {
                Forget(state, peer);
                _peers = [.. _peers.Where(other => other != peer)];
            }
        }
    }

    /// <summary>Leadership ends: operators that wait for a change or a transfer are told.</summary>
    public void EndOpen(RaftState state)
    {
        if (Change is { } change)
        {
            Change = null;
            change.Refuse(state, ChangeRefusal.LeadershipLost, "the leader lost leadership; the change may or may not take effect");
        }

        if (Transfer is { } transfer)
        {
            Transfer = null;
            if (!transfer.TakesCare)
            {
                // Nobody asked for it.
                state.Emit(new Effect.TransferEnded(transfer.Ticket, TransferOutcome.HandedOver, transfer.Target));
            }
        }
    }

    /// <summary>The peers for a status report.</summary>
    public IReadOnlyList<PeerStatus> ToStatus() => Array.ConvertAll(_peers, static peer => peer.ToStatus());

    private static void Forget(RaftState state, PeerProgress peer)
    {
        if (peer.State == PeerState.InstallingSnapshot)
        {
            state.Emit(new Effect.StopSendingSnapshot(peer.Id));
        }
    }
}
