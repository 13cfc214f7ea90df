namespace RaftActors.Protocol;

/// <summary>
/// The state that only a leader has, for one term. It is created when the member wins an election, and discarded when it steps down.
/// </summary>
internal sealed class Leadership
{
    /// <summary>The replication progress of each peer, ordered by ID. The array is replaced when peers are added or dropped.</summary>
    private PeerProgress[] _peers;

    /// <summary>Creates the state of a new leader. Every peer starts in the probing state, at the end of the leader's log.</summary>
    /// <param name="state">This member's state.</param>
    /// <param name="noOp">The index after the leader's log, at which the no-op of the new term is appended.</param>
    public Leadership(RaftState state, LogIndex noOp)
    {
        NoOp = noOp;
        IsHealing = state.Membership.HealingRecord is not null;

        // There has been no request yet, so the stream may quiesce as soon as all peers are up to date.
        LastActivityAt = state.Now - state.Options.QuiesceAfter;
        Rate = new BatchRate(state.Now);

        Applied.Add(NextToken, state.AppliedIndex);
        Lease = new LeaderLease(state);
        Reads = new ReadQueue(state);
        Writes = new OwnWrites(state);
        Proposals = new UncommittedProposals(state.Options);
        _peers = [.. state.Membership.Peers(state.Self).Select(id => new PeerProgress(id, noOp, NextToken, state.Now, state.Options))];
        foreach (PeerProgress peer in _peers)
        {
            // Full consensus waits for all initial peers, since none is known to be down. Peers added later have to catch up first.
            peer.Flow.IsWaitedFor = true;
        }
    }

    /// <summary>
    /// The first index of this leader's term, which is that of its no-op unless the log skips ahead there after a restore or forced
    /// recovery. Once it is committed, so are all entries of earlier terms, and the leader may serve reads (Raft paper section 8).
    /// </summary>
    public LogIndex NoOp { get; }

    /// <summary>
    /// The token of the next append. Tokens number the leader's messages in this term from 1, and replies repeat them, so the leader knows
    /// how recent an answered message is.
    /// </summary>
    public ulong NextToken { get; private set; } = 1;

    /// <summary>The linearizable reads that wait until a quorum confirms this leadership.</summary>
    public ReadQueue Reads { get; }

    /// <summary>
    /// When the stream last had any activity other than heartbeats and their answers. It quiesces (stops its heartbeats) when that is long
    /// enough ago.
    /// </summary>
    public TimeSpan LastActivityAt { get; set; }

    /// <summary>
    /// True while node heartbeats (one for all streams of a node) keep the followers from campaigning, so that this leader sends fewer of
    /// its own (<see cref="HeartbeatPolicy"/>).
    /// </summary>
    public bool ReliesOnNodeHeartbeats { get; set; }

    /// <summary>
    /// The token (sequence number) of the first message after the last round of heartbeats. While node heartbeats are relied on, a peer
    /// that has answered it, or a later one, may be skipped in the next round.
    /// </summary>
    public ulong FirstTokenSinceHeartbeat { get; set; } = 1;

    /// <summary>This leader's applied index at its recent heartbeats, to judge whether a follower's state machine keeps up.</summary>
    public AppliedHistory Applied { get; } = new();

    /// <summary>Times this leader's own journal writes, to detect that its disk is slower than those of its followers.</summary>
    public OwnWrites Writes { get; }

    /// <summary>
    /// Measures how many batches a second are proposed. Only at a high rate does the leader delay entries for peers that the quorum can do
    /// without, to send them in larger appends.
    /// </summary>
    public BatchRate Rate { get; }

    /// <summary>
    /// How many times in a row the absent peers of a quiesced (idle) stream were sent a heartbeat in vain, up to a limit. Each time doubles
    /// the interval. It stays 0 if one of them would not announce its return by campaigning.
    /// </summary>
    public int AbsentAsked { get; set; }

    /// <summary>
    /// The highest commit index that may be sent to idle peers in a message of its own. With
    /// <see cref="RaftOptions.CommitNoticesAfterApply"/> it follows the leader's applied index, so that the next append can carry the
    /// commit index instead.
    /// </summary>
    public LogIndex CommitNoticeLimit { get; set; }

    /// <summary>
    /// Maps the last index of an append to the highest commit index that it may announce, so that no follower applies a failed command
    /// before it has the decision to skip it. A null function or result means no limit.
    /// </summary>
    public Func<LogIndex, LogIndex?>? CommitLimit { get; set; }

    /// <summary>Counts the proposed entries that are not committed yet, to refuse more when there are too many.</summary>
    public UncommittedProposals Proposals { get; }

    /// <summary>
    /// With full consensus: true while commits wait for the leader's own disk. It is false after that disk has held a commit back for an
    /// election timeout, until it has caught up.
    /// </summary>
    public bool WaitsForItself { get; set; } = true;

    /// <summary>
    /// With full consensus: an index that a quorum has on disk but that still waits for another voter, and since when. Voters that lack it
    /// an election timeout later are no longer waited for. Null if no commit is held back.
    /// </summary>
    public (LogIndex Index, TimeSpan Since)? HeldBack { get; set; }

    /// <summary>
    /// With full consensus: the commit index at the previous heartbeat. A voter that commits no longer wait for is waited for again once it
    /// has reached this index.
    /// </summary>
    public LogIndex CommittedBefore { get; set; }

    /// <summary>The membership change in progress; null if there is none.</summary>
    public PendingChange? Change { get; set; }

    /// <summary>
    /// True while a member that has lost its disk is being removed and added again, or waits for that. The leader then keeps sending its
    /// own heartbeats.
    /// </summary>
    public bool IsHealing { get; set; }

    /// <summary>The leadership transfer in progress; null if there is none.</summary>
    public PendingTransfer? Transfer { get; set; }

    /// <summary>
    /// True if this leader is a log-only voter. It serves no clients, and leads only until a full voter is up to date and can take over.
    /// </summary>
    public bool IsCaretaker => Transfer is { IsCaretaker: true };

    /// <summary>
    /// The replication progress of all other members, voters and learners. Removed members stay for a while, so that they learn of their
    /// removal.
    /// </summary>
    public ReadOnlySpan<PeerProgress> Peers => _peers;

    /// <summary>Returns the token (sequence number) for a message that is sent now, and lets the lease record the send time.</summary>
    public ulong TakeToken()
    {
        Lease.OnSending(NextToken);
        return NextToken++;
    }

    /// <summary>The read lease: the time during which no other leader can be elected, so that reads need no round trip.</summary>
    public LeaderLease Lease { get; }

    /// <summary>Returns the replication progress of a peer; null if this leader does not replicate to that ID.</summary>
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

    /// <summary>
    /// Updates the peers after the membership has changed. New members start in the probing state. Removed ones stay for up to two election
    /// timeouts, so that they learn of their removal.
    /// </summary>
    public void UpdatePeers(RaftState state)
    {
        List<PeerProgress> peers = [];
        foreach (NodeId id in state.Membership.Peers(state.Self))
        {
            // A member that is added again may have lost its journal, so its former progress is discarded.
            PeerProgress? known = Find(id);
            if (known is { IsLeaving: true })
            {
                StopSnapshotTo(state, known);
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

    /// <summary>
    /// Stops replicating to removed members that have been sent the commit of their removal, or whose time for that is up.
    /// </summary>
    public void DropRemovedPeers(RaftState state)
    {
        LogIndex membership = state.Memberships.CurrentIndex;
        foreach (PeerProgress peer in _peers)
        {
            bool knowsOfRemoval = membership <= state.CommitIndex && peer.Match >= membership && peer.CommitSent >= membership;
            if (peer.IsLeaving && (knowsOfRemoval || state.Now >= peer.LeavesAt))
            {
                StopSnapshotTo(state, peer);
                _peers = [.. _peers.Where(other => other != peer)];
            }
        }
    }

    /// <summary>
    /// Answers the pending membership change and leadership transfer when this leader steps down. The change has an unknown outcome, and
    /// the transfer counts as done.
    /// </summary>
    public void EndPendingRequests(RaftState state)
    {
        if (Change is { } change)
        {
            Change = null;
            change.Refuse(state, ChangeRefusal.LeadershipLost, "the leader lost leadership; the change may or may not take effect");
        }

        if (Transfer is { } transfer)
        {
            Transfer = null;

            // Nobody has requested a caretaker's transfer, so nobody waits for its outcome.
            if (!transfer.IsCaretaker)
            {
                state.Emit(new Effect.TransferEnded(transfer.Ticket, TransferOutcome.HandedOver, transfer.Target));
            }
        }
    }

    /// <summary>Returns a copy of each peer's progress, for status reports.</summary>
    public IReadOnlyList<PeerStatus> ToStatus() => Array.ConvertAll(_peers, static peer => peer.ToStatus());

    /// <summary>Stops the snapshot transfer to a peer that is being dropped, if there is one.</summary>
    private static void StopSnapshotTo(RaftState state, PeerProgress peer)
    {
        if (peer.State == PeerState.InstallingSnapshot)
        {
            state.Emit(new Effect.StopSendingSnapshot(peer.Id));
        }
    }
}
