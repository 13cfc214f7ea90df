namespace RaftActors.Protocol;

/// <summary>
/// The Raft protocol of one member of one stream (a Raft group), as a deterministic machine: <see cref="Step"/> takes an input and returns
/// the effects that the runtime has to carry out. The same state and the same input give the same effects. Not thread-safe: the member's
/// node actor owns the core and makes all calls.
/// </summary>
internal sealed partial class RaftCore
{
    /// <summary>All protocol state of this member. The other components of the core share it, and emit their effects through it.</summary>
    private readonly RaftState _state;

    /// <summary>Performs the changes between follower, pre-candidate, candidate and leader.</summary>
    private readonly RoleTransitions _roles;

    /// <summary>Decides when this member campaigns, and handles vote requests and their replies.</summary>
    private readonly ElectionLogic _election;

    /// <summary>The leader's side of log replication: proposals, acknowledgements, commits and heartbeats.</summary>
    private readonly LeaderReplication _leader;

    /// <summary>The follower's side of log replication: handles <see cref="AppendEntries"/>.</summary>
    private readonly FollowerReplication _follower;

    /// <summary>Compacts the log after a snapshot, and sends snapshots to peers or installs the leader's.</summary>
    private readonly SnapshotTransfer _snapshots;

    /// <summary>Handles the runtime's reports that a peer is alive, silent or unreachable, and wakes a quiesced stream.</summary>
    private readonly PeerLiveness _liveness;

    /// <summary>Decides which peers could take over from this leader, and ranks them.</summary>
    private readonly Succession _succession;

    /// <summary>Carries out leadership transfers (thesis section 3.10).</summary>
    private readonly LeadershipTransfers _transfers;

    /// <summary>Decides when this leader transfers leadership on its own initiative, for example because its disk is slow.</summary>
    private readonly LeaderReview _review;

    /// <summary>Carries out membership changes while this member leads.</summary>
    private readonly MembershipChanges _changes;

    /// <summary>Removes and adds again a member that has returned with an empty disk, while this member leads.</summary>
    private readonly DiskHealing _healing;

    /// <summary>Carries out a forced recovery, in which the survivors continue after a majority is lost for good.</summary>
    private readonly ForcedRecovery _recovery;

    /// <summary>Confirms linearizable reads with a quorum while this member leads (read index).</summary>
    private readonly LeaderReads _leaderReads;

    /// <summary>Asks the leader for the read index of linearizable reads while this member does not lead.</summary>
    private readonly ForwardedReads _forwardedReads;

    /// <summary>Exchanges incarnation IDs with the peers, to detect a member that has lost its journal.</summary>
    private readonly Introductions _introductions;

    /// <summary>Rejects messages from members of another stream or cluster that uses the same IDs or addresses.</summary>
    private readonly StreamGuard _guard;

    /// <summary>
    /// Holds incoming messages back until their sender is known to share this member's history of the stream. It keeps apart nodes that
    /// have started (founded) the same stream separately.
    /// </summary>
    private readonly FoundingGate _founding;

    /// <summary>
    /// A cached delegate of <see cref="Receive"/>, so that no step allocates one. <see cref="FoundingGate"/> passes the messages that it
    /// has held back to it.
    /// </summary>
    private readonly Action<RaftInput.Received> _receive;

    /// <summary>Stops this member if a leader tries to overwrite an entry that the member knows to be committed.</summary>
    private readonly CommittedEntries _committed;

    /// <summary>
    /// A cached delegate of <see cref="Handle"/>, so that no step allocates one. <see cref="Introductions"/> passes the messages that have
    /// waited for a journal write to it.
    /// </summary>
    private readonly Action<RaftInput.Received> _handle;

    /// <summary>
    /// True once the member takes part in the protocol: <see cref="RaftInput.Start"/> has arrived, and the incarnation ID, by which peers
    /// recognize its journal, is durable.
    /// </summary>
    private bool _started;

    /// <summary>
    /// True from <see cref="RaftInput.Start"/> until the member's incarnation ID, by which peers recognize its journal, is durable.
    /// Messages from peers are ignored meanwhile.
    /// </summary>
    private bool _starting;

    /// <summary>Creates a core from what the journal held, replayed in order.</summary>
    /// <param name="options">Identity, membership, timings and bounds.</param>
    /// <param name="journal">Every event of the journal, oldest first; empty at the very first start.</param>
    /// <param name="stateAt">
    /// The index that the state machine is restored to; null if it is that of the newest snapshot in the journal.
    /// </param>
    /// <exception cref="ArgumentException">The options contradict each other or the journal.</exception>
    /// <exception cref="InvalidOperationException">The events contradict each other: the journal is damaged.</exception>
    public RaftCore(RaftOptions options, IEnumerable<RaftEvent> journal, LogIndex? stateAt = null)
    {
        options.Validate();

        // Not part of Validate, which also checks a tuning against options that belong to no running member.
        if (options.Incarnation == 0)
        {
            throw new ArgumentException($"{nameof(RaftOptions.Incarnation)} must be above 0.", nameof(options));
        }

        _state = new RaftState(options);

        // Read contexts start at a random number, so that no two runs use the same ones. The shift leaves room to count upwards.
        ulong firstContext = new SeededRandom(~options.RandomSeed ^ options.Self.Value).Next() >> 1;
        _forwardedReads = new ForwardedReads(_state, firstContext);
        _roles = new RoleTransitions(_state, _forwardedReads);
        _leader = new LeaderReplication(_state, _roles);
        _follower = new FollowerReplication(_state, _roles);
        _election = new ElectionLogic(_state, _roles, _leader);
        _liveness = new PeerLiveness(_state, _election, _leader);
        _succession = new Succession(_state);
        _transfers = new LeadershipTransfers(_state, _roles, _leader, _succession);
        _review = new LeaderReview(_state, _succession, _transfers);
        _changes = new MembershipChanges(_state, _leader, _transfers);
        _recovery = new ForcedRecovery(_state, _roles, _election, _leader, _changes);
        _leaderReads = new LeaderReads(_state, _leader);
        _snapshots = new SnapshotTransfer(_state, _roles, _leader, _follower);
        _healing = new DiskHealing(_state, _leader, _changes);
        _introductions = new Introductions(_state, _leader, _healing);
        _guard = new StreamGuard(_state, _leader);
        _committed = new CommittedEntries(_state, _roles);
        _handle = Handle;
        _receive = Receive;
        _founding = new FoundingGate(_state, _introductions, _roles, _election);
        LogRecovery.Replay(_state, journal, stateAt);
        _founding.OnRecovered();
    }

    /// <summary>
    /// The options in force: those that the core was created with, changed by tuning at run time. If the journal records the stream's first
    /// membership, that replaces the configured one.
    /// </summary>
    public RaftOptions Options => _state.Options;

    /// <summary>The monotonic time that the latest <see cref="Step"/> was given.</summary>
    public TimeSpan Now => _state.Now;

    /// <summary>This member's current Raft role.</summary>
    public Role Role => _state.Role;

    /// <summary>The current term.</summary>
    public Term Term => _state.Term;

    /// <summary>The candidate that this member has voted for in the current term; <see cref="NodeId.None"/> if it has not voted.</summary>
    public NodeId VotedFor => _state.VotedFor;

    /// <summary>
    /// The generation of the stream that this member belongs to. A forced recovery after the loss of a majority begins a new one, and
    /// members of different generations ignore each other.
    /// </summary>
    public Generation Generation => _state.Generation;

    /// <summary>
    /// The stream's random identity, which this member puts into its frames so that peers can reject messages of another cluster;
    /// <see cref="StreamIdentity.None"/> until the member knows it for certain.
    /// </summary>
    public StreamIdentity Identity => _guard.Spoken;

    /// <summary>
    /// True for a member that a forced recovery (in which the survivors of a lost majority continue alone) has excluded: it does nothing
    /// any more, and its journal will not start again.
    /// </summary>
    public bool IsFenced => _state.FencedBy is not null;

    /// <summary>
    /// True if this member has stopped for good, because a forced recovery has excluded it, or a leader has contradicted a committed entry.
    /// It then handles only the confirmations of its last journal writes.
    /// </summary>
    private bool HasEnded => IsFenced || _committed.AreDisputed;

    /// <summary>The leader of the current term, if known.</summary>
    public NodeId Leader => _state.Leader;

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex CommitIndex => _state.CommitIndex;

    /// <summary>The last index that the state machine has reported as applied.</summary>
    public LogIndex AppliedIndex => _state.AppliedIndex;

    /// <summary>The newest snapshot on this member's disk; null when there is none.</summary>
    public SnapshotInfo? Snapshot => _state.Snapshot;

    /// <summary>The last entry that the log no longer holds, because a snapshot covers it; zero if the log was never compacted.</summary>
    public EntryId LogBase => _state.Log.Base;

    /// <summary>The last entry of the log, durable or not.</summary>
    public EntryId LastEntry => _state.Log.Last;

    /// <summary>The last index of the log that is on this member's disk.</summary>
    public LogIndex DurableIndex => _state.Log.DurableIndex;

    /// <summary>
    /// The highest index up to which <see cref="RaftInput.TruncateLog"/> may delete the log's prefix: a snapshot covers these entries, and
    /// the state machine has applied them.
    /// </summary>
    public LogIndex MayForgetUpTo => _state.MayForgetUpTo;

    /// <summary>The membership in force: the latest one in the log, whether it is committed or not.</summary>
    public StreamMembership Membership => _state.Membership;

    /// <summary>The index of the log entry that holds the membership in force; 0 if the log has no membership entry.</summary>
    public LogIndex MembershipIndex => _state.Memberships.CurrentIndex;

    /// <summary>The membership that was in force when the log ended at <paramref name="index"/>.</summary>
    public StreamMembership MembershipAt(LogIndex index) => _state.Memberships.At(index).Membership;

    /// <summary>
    /// The member that this leader is transferring leadership to; <see cref="NodeId.None"/> if there is no such transfer.
    /// </summary>
    public NodeId TransferTarget => _state.Leadership?.Transfer?.Target ?? NodeId.None;

    /// <summary>True while a membership change is in progress at this leader.</summary>
    public bool IsChangingMembership => _state.Leadership?.Change is not null || _state.Membership.IsJoint;

    /// <summary>True for a log-only member that leads until an electable voter is up to date; it serves no clients meanwhile.</summary>
    public bool IsCaretaker => _state.Leadership is { IsCaretaker: true };

    /// <summary>
    /// True for a leader that has committed an entry of its own term, and so may serve reads. Always false for a log-only member, which
    /// leads only until another voter can.
    /// </summary>
    public bool IsReady => _state.Leadership is { IsCaretaker: false } leadership && _state.CommitIndex >= leadership.NoOp;

    /// <summary>
    /// True for a leader that may answer reads without a round trip at the time of the latest step (braft: is_leader_lease_valid).
    /// </summary>
    public bool IsLeaderLeaseValid => _state.Leadership is { } leadership && leadership.Lease.IsValid(leadership);

    /// <summary>This leader's replication status of each peer, ordered by ID; empty if this member does not lead.</summary>
    public IReadOnlyList<PeerStatus> Peers => _state.Leadership?.ToStatus() ?? [];

    /// <summary>The number of entries that were proposed to this leader and are not committed yet; 0 if it does not lead.</summary>
    public long UncommittedEntries => _state.Leadership?.Proposals.Entries ?? 0;

    /// <summary>The size in bytes of the entries that were proposed to this leader and are not committed yet.</summary>
    public long UncommittedBytes => _state.Leadership?.Proposals.Bytes ?? 0;

    /// <summary>
    /// True while the stream is quiesced: it is idle, so its members have stopped their heartbeats and timers
    /// (<see cref="Effect.Quiesced"/>).
    /// </summary>
    public bool IsQuiescent => _state.Quiescence.IsOn;

    /// <summary>The number of linearizable read requests that wait for a quorum here, or for the answer of the leader.</summary>
    public int PendingReads => (_state.Leadership?.Reads.Count ?? 0) + _forwardedReads.Count;

    /// <summary>
    /// The number of votes, acknowledgements and vote requests that are not sent yet, because the journal has not confirmed the write that
    /// they depend on.
    /// </summary>
    public int HeldPromises => _state.Outbox.Count;

    /// <summary>
    /// This member's incarnation ID (<see cref="RaftOptions.Incarnation"/>): a number that is generated for an empty journal and stored in
    /// it, so that peers notice if the journal is lost. 0 if the member has none.
    /// </summary>
    public ulong Incarnation => _state.Incarnations.Own != 0 ? _state.Incarnations.Own : _state.Options.Incarnation;

    /// <summary>
    /// True if peers have reported that this member lost its journal while it belonged to the stream. The member takes no part until it is
    /// removed and added again.
    /// </summary>
    public bool HasLostJournal => _state.Loss.IsRefused;

    /// <summary>
    /// True while this member is known to lack entries that it has acknowledged (<see cref="RaftOptions.Forgotten"/>). It neither votes nor
    /// campaigns until it has caught up with a leader.
    /// </summary>
    public bool HasForgottenEntries => _state.Forgotten.Applies;

    /// <summary>
    /// The commit index at which this member, since its start, first had everything that another leader had committed; 0 until then.
    /// Whatever its disk lacked up to there has been replaced.
    /// </summary>
    public LogIndex CaughtUpAt => _state.Forgotten.CaughtUpAt;

    /// <summary>
    /// A text for operators that names the members being healed (added again after they lost their disk) and, on the leader, what the
    /// healing waits for; null if there are none.
    /// </summary>
    public string? HealingStatus => _healing.Describe();

    /// <summary>True while this member waits to be added, or for the entry that added it: it neither votes nor campaigns.</summary>
    public bool IsJoining => _state.IsJoining;

    /// <summary>True when this member was removed from the stream, according to its log or another member.</summary>
    public bool IsRemoved =>
        _state.WasRemoved || (!_state.IsLeader && !_state.IsJoining && _state.Membership.Find(_state.Self) is null);

    /// <summary>
    /// The incarnation ID that this member has recorded for a current member; 0 if it has none. Votes and acknowledgements with another ID
    /// do not count, because their sender has lost its journal.
    /// </summary>
    /// <param name="member">The member.</param>
    public ulong KnownIncarnation(NodeId member) => _state.Incarnations.Find(member, _state.Membership.JoinedAt(member))?.Incarnation ?? 0;

    /// <summary>The number of invalid messages from peers that were dropped without effect.</summary>
    public long DroppedMessages { get; private set; }

    /// <summary>The sender of the last dropped message, and why it was invalid; empty if none was dropped.</summary>
    public string LastDropReason { get; private set; } = string.Empty;

    /// <summary>
    /// Returns the batch that holds the entry at <paramref name="index"/>, committed or not; null if it is not in memory
    /// (<see cref="FirstInMemory"/>).
    /// </summary>
    public EntryBatch? BatchAt(LogIndex index) => _state.Log.BatchAt(index);

    /// <summary>The term of the entry at <paramref name="index"/>; null when the log does not hold it.</summary>
    public Term? TermAt(LogIndex index) =>
        index > LogIndex.Zero && index >= LogBase.Index && index <= LastEntry.Index ? _state.Log.TermAt(index) : null;

    /// <summary>
    /// Returns <paramref name="index"/>, unless it lies in a gap (indexes that the log skipped after a restore or a forced recovery). In
    /// that case it returns the index of the first entry after the gap.
    /// </summary>
    public LogIndex EntryFrom(LogIndex index) => _state.Log.Gaps.EntryFrom(index);

    /// <summary>
    /// Counts the entries after <paramref name="after"/> up to and including <paramref name="last"/>. Indexes that the log skipped after a
    /// restore or a forced recovery have no entries, and are not counted.
    /// </summary>
    public long CountEntries(LogIndex after, LogIndex last) => _state.Log.Gaps.Count(after, last);

    /// <summary>
    /// Describes a snapshot of a state machine that has applied everything up to <paramref name="applied"/>: its last entry and the
    /// membership at that entry.
    /// </summary>
    /// <returns>
    /// Null if no snapshot may be recorded at that index: it is 0, compacted, in a gap, not yet delivered, or above
    /// <see cref="DurableIndex"/>. A state machine that is ahead of its log (<see cref="RaftOptions.ApplyBeforeOwnDisk"/>) can be saved,
    /// but the snapshot counts only when the log on disk has reached its index too.
    /// </returns>
    public SnapshotInfo? DescribeSnapshot(LogIndex applied)
    {
        bool isInRange = applied > LogIndex.Zero && applied >= LogBase.Index && applied <= _state.MaxSnapshotIndex;
        if (!isInRange || EntryFrom(applied) != applied)
        {
            return null;
        }

        return new SnapshotInfo(_state.Log.IdAt(applied), MembershipAt(applied).Of(_state.Identity));
    }

    /// <summary>Processes one input, and returns the effects that the caller has to carry out, in order.</summary>
    /// <param name="now">Monotonic time since an arbitrary origin.</param>
    /// <param name="input">The message, timer, request or confirmation to process.</param>
    /// <returns>A list that is valid until the next call.</returns>
    /// <exception cref="InvariantViolationException">The member must stop; the core must not be stepped again.</exception>
    public IReadOnlyList<Effect> Step(TimeSpan now, RaftInput input)
    {
        _state.Begin(now);
        if (HasEnded && input is not RaftInput.Durable)
        {
            return _state.Effects;
        }

        _liveness.NoteActivity(input);
        Dispatch(input);
        _founding.Continue(_receive);
        _introductions.ReadOwnTenure();
        ContinueLeading();
        return _state.Effects;
    }

    /// <summary>
    /// Advances a leader's pending work after each input: a transfer, a membership change, a recovery, reads, deferred batches and
    /// heartbeats. Does nothing if this member does not lead.
    /// </summary>
    private void ContinueLeading()
    {
        // The leadership is read again for each part, because the part before may have ended it.
        if (_state.Leadership is { } transferring)
        {
            ContinueTransfer(transferring);
        }

        if (_state.Leadership is { } leader)
        {
            _changes.Continue(leader);
        }

        if (_state.Leadership is { } stillLeader)
        {
            _recovery.Continue(stillLeader);
            _guard.Continue(stillLeader);
        }

        if (_state.Leadership is { } leadership)
        {
            _leaderReads.Continue(leadership);
            _leader.Sender.ContinueDeferring(leadership);
            _leader.ReviewHeartbeats(leadership);
        }
    }

    /// <summary>Passes an input to the component that handles its type.</summary>
    private void Dispatch(RaftInput input)
    {
        switch (input)
        {
            case RaftInput.Received received:
                Receive(received);
                break;

            case RaftInput.Propose proposal:
                if (proposal.Entries.Count == 0)
                {
                    throw new ArgumentException("A proposal needs entries.", nameof(input));
                }

                _leader.OnPropose(proposal);
                break;

            case RaftInput.Durable durable:
                OnDurable(durable.Mark);
                break;

            case RaftInput.Applied applied:
                _state.ReportApplied(applied.Index);
                _follower.OnApplied(applied.AwaitsLog);
                break;

            case RaftInput.TellCommits tell:
                _leader.TellCommits(tell);
                break;

            case RaftInput.ReadIndex read:
                OnRead(read);
                break;

            case RaftInput.TimerElapsed elapsed:
                if (_state.Timers.TryAcceptTick(elapsed.Timer, elapsed.Generation))
                {
                    OnTimerElapsed(elapsed.Timer);
                }

                break;

            case RaftInput.PeerUnreachable unreachable:
                _leader.OnPeerUnreachable(unreachable.Peer);
                break;

            case RaftInput.PeerSilent silent:
                _liveness.OnPeerSilent(silent.Peer);
                break;

            case RaftInput.PeerAlive alive:
                _liveness.OnPeerAlive(alive);
                break;

            case RaftInput.EntriesRead read:
                OnEntriesRead(read.Ticket, read.Batches);
                break;

            case RaftInput.EntriesUnreadable unreadable:
                OnEntriesRead(unreadable.Ticket, []);
                break;

            case RaftInput.StateMachineFailed { KeepsApplying: true }:
                _state.EndServing();
                break;

            case RaftInput.StateMachineFailed:
                _state.EndApplying();
                break;

            case RaftInput.PauseReplication pause:
                _leader.Feed.OnPause(pause);
                break;

            case RaftInput.StepDown stepDown:
                if (_state.IsLeader)
                {
                    _transfers.HandOver(stepDown.Reason);
                }

                break;

            case RaftInput.SnapshotTaken taken:
                _snapshots.OnTaken(taken);
                _leader.Feed.OnSnapshotTaken();
                break;

            case RaftInput.TruncateLog truncate:
                _snapshots.OnTruncate(truncate.FirstKept);
                break;

            case RaftInput.DiskSpaceChanged changed:
                _state.DiskSpace = changed.Space;
                break;

            case RaftInput.DiskSpeedChanged changed:
                _state.HasSlowDisk = changed.IsSlow;
                break;

            case RaftInput.Tune tune:
                _state.Tune(tune.Tuning);
                _leader.OnTuned();
                break;

            case RaftInput.SnapshotBlockRead block:
                _snapshots.OnBlockRead(block);
                break;

            case RaftInput.SnapshotSendFailed failed:
                _leader.OnPeerUnreachable(failed.Peer);
                _leader.Feed.OnSnapshotNotSent(failed);
                break;

            case RaftInput.SnapshotBlockStored stored:
                _snapshots.OnBlockStored(stored);
                break;

            case RaftInput.SnapshotReceived received:
                _snapshots.OnReceived(received);
                break;

            case RaftInput.Campaign when !_started:
                break;

            case RaftInput.Campaign:
                _founding.OnElectionDue(isUrged: true);
                _election.OnCampaignRequested();
                break;

            case RaftInput.ChangeMembership change:
                _changes.OnChange(change);
                break;

            case RaftInput.ForceRecovery force:
                _recovery.OnForce(force);
                break;

            case RaftInput.TransferLeadership { IsFinal: true }:
                _state.IsShuttingDown = true;
                break;

            case RaftInput.TransferLeadership transfer:
                _transfers.OnTransfer(transfer);
                break;

            case RaftInput.Start:
                OnStart();
                break;

            default:
                throw new ArgumentException($"Inputs of type {input.GetType().Name} are unknown.", nameof(input));
        }
    }

    /// <summary>
    /// True if this member leads, and the peer answers from an empty disk, so that it waits to be removed and added again (healed).
    /// </summary>
    internal bool AwaitsHealing(NodeId id) => _healing.AwaitsHealing(id);

    /// <summary>
    /// Starts the member: delivers the entries known to be committed to the state machine, and persists an incarnation ID if the journal
    /// has none. The member takes part in the protocol as soon as that ID is durable.
    /// </summary>
    private void OnStart()
    {
        Invariant.That(!_started && !_starting, "A core starts once.");
        _starting = true;
        _state.BeginToApply();
        _founding.Begin();
        CompleteStartIfDurable();
    }

    /// <summary>
    /// Handles the journal's confirmation of all writes up to <paramref name="mark"/>, and continues whatever has waited for them: held
    /// replies, a candidate's own vote, a leader's commit, the start, and held messages.
    /// </summary>
    private void OnDurable(JournalMark mark)
    {
        _state.ConfirmDurable(mark);
        _election.OnDurable();
        _leader.TryCommit();
        _recovery.OnDurable();
        _committed.OnDurable();
        if (!HasEnded)
        {
            CompleteStartIfDurable();
            _introductions.Release(_handle);
        }
    }

    /// <summary>
    /// Completes the start if the member's incarnation ID is durable: the member becomes a follower and introduces itself to its peers. It
    /// must wait for that, because no peer may learn an ID that a crash could take back.
    /// </summary>
    private void CompleteStartIfDurable()
    {
        if (_starting && _introductions.MaySpeak)
        {
            _starting = false;
            _started = true;
            _election.Start();
            _founding.Greet();
            _introductions.AskStrangers();
        }
    }

    /// <summary>Runs the handlers of a timer that has elapsed. The caller has already filtered out stale ticks.</summary>
    private void OnTimerElapsed(RaftTimer timer)
    {
        switch (timer)
        {
            case RaftTimer.Election:
                _founding.OnElectionDue();
                _election.OnElectionTimeout();
                _introductions.AskStrangers();
                break;

            case RaftTimer.Vote:
                _founding.OnElectionDue();
                _election.OnVoteTimeout();
                break;

            case RaftTimer.Heartbeat:
                _leader.OnHeartbeatDue();
                _review.OnHeartbeat(_state.Leadership!);
                if (_state.Leadership is { } leading)
                {
                    _recovery.OnHeartbeat(leading);
                    _healing.OnHeartbeat(leading);
                }

                break;

            case RaftTimer.StepDown:
                _leader.OnQuorumCheckDue();
                break;

            case RaftTimer.ReadRetry:
                _forwardedReads.OnRetryDue();
                break;

            case RaftTimer.Spared:
                _leader.Sender.OnDeferralElapsed();
                break;
        }
    }

    /// <summary>
    /// Starts a linearizable read. A member that does not lead asks its leader for the read index. A leader answers at once if the read
    /// accepts a lease and the lease is valid, and otherwise queues the read until a quorum confirms its leadership.
    /// </summary>
    private void OnRead(RaftInput.ReadIndex read)
    {
        if (_state.Leadership is not { } leadership)
        {
            _forwardedReads.Enqueue(read.Ticket);
        }
        else if (read.Lease && leadership.Lease.IsValid(leadership))
        {
            _state.Emit(new Effect.ReadReady(read.Ticket, _state.CommitIndex));
        }
        else
        {
            leadership.Reads.Enqueue(read.Ticket);
        }
    }
}
