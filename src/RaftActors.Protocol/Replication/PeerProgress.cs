namespace RaftActors.Protocol;

/// <summary>
/// A leader's view of one peer's log, and the state of the replication to it (etcd: Progress). It exists only for one leadership.
/// </summary>
/// <remarks>
/// <code>
///            accepted                        refused, lost, unreachable, stalled
///  Probing -----------> Replicating          Replicating ------------------------> Probing
///
///                      Next is not in the log                       installed
///  Probing, Replicating ---------------------> InstallingSnapshot -----------> Replicating
///                                              unreachable, not sent: Probing
/// </code>
/// Probing sends one append and waits for its answer or the next heartbeat. Replicating moves <see cref="Next"/> on as it
/// sends. <see cref="Match"/> is what the peer has promised to have on disk. It falls only if the peer's disk has lost that.
/// </remarks>
internal sealed class PeerProgress
{
    /// <summary>
    /// The token (sequence number) of the first message since the peer last entered the probing state. Rejections of earlier messages are
    /// stale, and their acknowledgements do not end the probing.
    /// </summary>
    private ulong _firstProbeToken;

    /// <summary>
    /// When the match index last rose, or an append was sent with none in flight. If appends stay unacknowledged for too long after this
    /// time, they are presumed lost.
    /// </summary>
    private TimeSpan _progressAt;

    /// <summary>
    /// How many times in a row the peer has rejected entries that it had acknowledged. It is reset when the peer acknowledges them again.
    /// Two in a row prove that its disk has lost them.
    /// </summary>
    private int _lossReports;

    /// <summary>
    /// True once a snapshot transfer to the peer has begun, until one completes. It tells a first attempt from a retry: only in the first
    /// is a new member excused for the time that the leader needs to prepare the snapshot.
    /// </summary>
    private bool _hasTriedInstalling;

    /// <summary>
    /// Creates the progress of a peer whose log is not known yet. The peer is probed at index <paramref name="next"/>, and counts as heard
    /// now, so that it has an election timeout to answer.
    /// </summary>
    public PeerProgress(NodeId id, LogIndex next, ulong nextToken, TimeSpan now, RaftOptions options)
    {
        Id = id;
        Next = next;
        LastHeard = now;
        Flow.LastProgressAt = now;
        _firstProbeToken = nextToken;
        FirstToken = nextToken;
        InFlight = new InFlightWindow(options.MaxInFlightAppends, options.MaxInFlightBytes);
    }

    /// <summary>The peer's ID.</summary>
    public NodeId Id { get; }

    /// <summary>Whether the peer is being probed, gets pipelined appends, or gets a snapshot. It starts as probing.</summary>
    public PeerState State { get; private set; }

    /// <summary>
    /// The highest index up to which the peer's log is known to match the leader's and to be on disk (Raft paper, figure 2: matchIndex). It
    /// falls only by <see cref="ForgetAcknowledgements"/>.
    /// </summary>
    public LogIndex Match { get; private set; }

    /// <summary>
    /// The index of the next entry to send to the peer (Raft paper, figure 2: nextIndex). It is always above <see cref="Match"/>.
    /// </summary>
    public LogIndex Next { get; private set; }

    /// <summary>
    /// The highest token (sequence number of the leader's messages) that the peer has answered in this term. It confirms reads and the
    /// lease up to that message.
    /// </summary>
    public ulong AnsweredToken { get; private set; }

    /// <summary>When the peer was last known to be alive, by an answer or by a heartbeat of its node.</summary>
    public TimeSpan LastHeard { get; private set; }

    /// <summary>
    /// True if the peer's last answer said that it has applied everything and supports quiescence, so that heartbeats may stop.
    /// </summary>
    public bool MayQuiesce { get; set; }

    /// <summary>
    /// The highest commit index that the peer can have learned from the messages sent to it. It avoids redundant commit notices.
    /// </summary>
    public LogIndex CommitSent { get; private set; }

    /// <summary>
    /// In the probing state: true while no further probe may be sent before an answer arrives or the next heartbeat is due.
    /// </summary>
    public bool IsProbePaused { get; private set; }

    /// <summary>The appends that the peer has not acknowledged yet. Their number and size limit the pipelining.</summary>
    public InFlightWindow InFlight { get; }

    /// <summary>
    /// The estimated network round trip to the peer. The leader holds entries back, to send fewer and larger appends, only from peers with
    /// a short one.
    /// </summary>
    public RoundTrip RoundTrip { get; } = new();

    /// <summary>
    /// The peer's flow control: why its entries are held back, and what it has reported about its state machine and disk.
    /// </summary>
    public PeerFlow Flow { get; } = new();

    /// <summary>The last entry of the snapshot that the peer is being sent, or was sent last; zero if it has never been sent one.</summary>
    public EntryId Installing { get; private set; }

    /// <summary>
    /// Enters the state in which the peer is sent a snapshot, and no entries until it has that. Appends in flight are forgotten.
    /// </summary>
    public void BecomeInstalling(EntryId snapshot)
    {
        AwaitsFirstBlock = !_hasTriedInstalling;
        _hasTriedInstalling = true;
        State = PeerState.InstallingSnapshot;
        Installing = snapshot;
        IsCatchingUpFromSnapshot = true;
        IsProbePaused = false;
        InFlight.Clear();
    }

    /// <summary>
    /// True from the start of a snapshot transfer until the peer has nearly caught up with the entries after it. The leader keeps extra log
    /// for the peer meanwhile, so that it does not need another snapshot.
    /// </summary>
    public bool IsCatchingUpFromSnapshot { get; private set; }

    /// <summary>
    /// True while the leader is still preparing the first block of a snapshot for this peer, so that the delay is not blamed on a new
    /// member that catches up. Only the first attempt counts, because failed ones may repeat forever.
    /// </summary>
    public bool AwaitsFirstBlock { get => field && State == PeerState.InstallingSnapshot; set; }

    /// <summary>
    /// The most bytes of any snapshot from this leader that the peer has stored. A rise shows that a new member makes progress.
    /// </summary>
    public long SnapshotBytesStored { get; set; }

    /// <summary>
    /// The index after which the peer needs the log: the end of the snapshot that it is getting, or else its match index. Compacting beyond
    /// it would force another snapshot.
    /// </summary>
    public LogIndex NeedsEntriesAfter => State == PeerState.InstallingSnapshot ? Installing.Index : Match;

    /// <summary>Records that the peer has caught up after a snapshot, so that the leader keeps no extra log for it any more.</summary>
    public void MarkCaughtUp() => IsCatchingUpFromSnapshot = false;

    /// <summary>
    /// Ends the snapshot transfer, because the peer's log has reached the leader's, and continues with appends after the match index.
    /// </summary>
    public void EndInstalling()
    {
        Invariant.That(State == PeerState.InstallingSnapshot, "Only an installation can end.");
        State = PeerState.Replicating;
        Next = Match.Next;
        _hasTriedInstalling = false;
    }

    /// <summary>
    /// The token (sequence number) of the first message that this progress covers. Replies to earlier ones date from before the peer was
    /// removed and added again, or lost entries, and are ignored.
    /// </summary>
    public ulong FirstToken { get; private set; }

    /// <summary>
    /// True if the peer answers with another incarnation ID than the recorded one, which means that it has lost its journal
    /// (<see cref="Introductions"/>). It then gets only heartbeats.
    /// </summary>
    public bool IsAnotherIncarnation { get; set; }

    /// <summary>
    /// What the answers of a peer that has lost its journal show about its new disk; null unless this leader may heal it, by removing it
    /// and adding it again.
    /// </summary>
    public OtherDisk? OtherDisk { get; set; }

    /// <summary>
    /// Counts a rejection of entries that the peer had acknowledged. The first may be a delayed reply. The second answers a message that
    /// was sent afterwards, and proves that the peer has lost them.
    /// </summary>
    /// <returns>True for the second rejection in a row.</returns>
    public bool CountLossReport()
    {
        _lossReports++;
        return _lossReports == 2;
    }

    /// <summary>
    /// Discards what the peer has acknowledged, because its disk has lost entries. Late replies to messages before
    /// <paramref name="nextToken"/> may come from the former disk, and no longer count.
    /// </summary>
    public void ForgetAcknowledgements(ulong nextToken)
    {
        Match = LogIndex.Zero;
        CommitSent = LogIndex.Zero;
        FirstToken = nextToken;
        _lossReports = 0;
    }

    /// <summary>
    /// True once this leader has had a message of this stream from the peer. A stream that was stored without an identity gets one only
    /// when this holds for all peers.
    /// </summary>
    public bool HasSpoken { get; set; }

    /// <summary>
    /// True if full consensus may wait for this peer: it is not getting a snapshot, paused or removed, and has not lost its journal.
    /// </summary>
    public bool MayBeWaitedFor => State != PeerState.InstallingSnapshot && !Flow.IsPaused && !IsLeaving && !IsAnotherIncarnation;

    /// <summary>
    /// True if the peer was removed from the membership. The leader still replicates to it, only so that it learns of that.
    /// </summary>
    public bool IsLeaving => LeavesAt is not null;

    /// <summary>When the leader stops replicating to this removed peer at the latest; null while the peer is a member.</summary>
    public TimeSpan? LeavesAt { get; private set; }

    /// <summary>
    /// Marks the peer as removed, to be dropped by the time <paramref name="at"/>, and ends any pause so that it can learn of its removal.
    /// </summary>
    public void Leave(TimeSpan at)
    {
        LeavesAt ??= at;
        Flow.Resume();
    }

    /// <summary>Records any reply of the peer, accepting or rejecting: it is alive, and has received the message with this token.</summary>
    public void OnReply(ulong token, TimeSpan now)
    {
        LastHeard = now;
        Unanswered = 0;
        AnsweredToken = Math.Max(AnsweredToken, token);
        RoundTrip.Answered(token, now);
    }

    /// <summary>
    /// Counts the peer as heard now, when a quiesced stream wakes up. Its node's heartbeats have shown it to be alive meanwhile.
    /// </summary>
    public void OnStreamResumed(TimeSpan now) => LastHeard = now;

    /// <summary>
    /// When a node heartbeat (one for all streams of a node) last said that the peer follows this leader; <see cref="TimeSpan.MinValue"/>
    /// if none has.
    /// </summary>
    public TimeSpan AliveAt { get; private set; } = TimeSpan.MinValue;

    /// <summary>
    /// The number of periodic heartbeats that the peer was sent since its last answer. If there are too many, its answers evidently do not
    /// arrive, and the heartbeats of its node (one for all streams) no longer count as contact.
    /// </summary>
    public long Unanswered { get; set; }

    /// <summary>
    /// Records that a heartbeat of the peer's node has shown the peer to be alive at the time <paramref name="at"/>. That keeps the leader
    /// from stepping down, but confirms no read or lease.
    /// </summary>
    public void OnNodeHeartbeat(TimeSpan at)
    {
        AliveAt = at > AliveAt ? at : AliveAt;
        LastHeard = at > LastHeard ? at : LastHeard;
    }

    /// <summary>
    /// Records that the peer has the leader's log on disk up to <paramref name="current"/>, which frees its window and ends a current
    /// probe. Replies may come late, twice or out of order. What they say stays true, so only the highest index counts.
    /// </summary>
    public void OnAcknowledged(ulong token, LogIndex current, TimeSpan now)
    {
        if (current >= Match)
        {
            _lossReports = 0;
        }

        if (current > Match)
        {
            Match = current;
            Next = LogIndex.Max(Next, current.Next);
            InFlight.FreeUpTo(current, now);
            _progressAt = now;
            Flow.LastProgressAt = now;
        }

        if (State == PeerState.Probing && token >= _firstProbeToken)
        {
            State = PeerState.Replicating;
            Next = Match.Next;
            IsProbePaused = false;
        }
    }

    /// <summary>
    /// True if the message with this token was sent since the peer last entered the probing state. A rejection of an earlier message
    /// concerns an attempt that was given up, and is ignored.
    /// </summary>
    public bool IsCurrent(ulong token) => token >= _firstProbeToken;

    /// <summary>
    /// Enters the probing state at index <paramref name="next"/>, and forgets the appends in flight. Rejections of messages before
    /// <paramref name="nextToken"/> are stale from now on.
    /// </summary>
    public void BecomeProbing(LogIndex next, ulong nextToken)
    {
        Invariant.That(next > Match, "A leader would send again what the peer has acknowledged.");
        State = PeerState.Probing;
        Next = next;
        IsProbePaused = false;
        _firstProbeToken = nextToken;
        InFlight.Clear();
    }

    /// <summary>Suppresses further probes until the peer answers or the next heartbeat is due.</summary>
    public void PauseProbes() => IsProbePaused = true;

    /// <summary>
    /// Records an append to a replicating peer as in flight, and advances <see cref="Next"/> past it without waiting for the answer.
    /// </summary>
    public void OnAppendSent(LogIndex last, long bytes, TimeSpan now)
    {
        Invariant.That(State == PeerState.Replicating, "Only a replicating peer is sent appends without waiting.");
        if (InFlight.Count == 0)
        {
            _progressAt = now;
        }

        InFlight.Add(last, bytes, now);
        Next = last.Next;
    }

    /// <summary>Records that a message has told the peer this commit index, so that no commit notice repeats it.</summary>
    public void OnCommitSent(LogIndex commit) => CommitSent = LogIndex.Max(CommitSent, commit);

    /// <summary>
    /// True if appends are in flight and none was acknowledged for <paramref name="timeout"/>. An append or its answer may be lost.
    /// </summary>
    public bool IsStalled(TimeSpan now, TimeSpan timeout) => InFlight.Count > 0 && now - _progressAt >= timeout;

    /// <summary>Returns a copy of this peer's progress, for status reports.</summary>
    public PeerStatus ToStatus() => new(
        Id,
        IsAnotherIncarnation ? PeerState.AnotherIncarnation : State,
        Match,
        Next,
        InFlight.Count,
        InFlight.Bytes,
        LastHeard,
        Flow.Applied,
        Flow.IsBusy,
        Flow.IsPaused,
        IsWaitedFor: Flow.IsWaitedFor && MayBeWaitedFor);
}
