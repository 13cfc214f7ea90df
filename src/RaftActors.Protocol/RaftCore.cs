using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// One member of one stream as a deterministic machine: an input goes in, effects come out as values. The same
/// state and the same input give the same effects. Not thread-safe; its owner calls it from one place.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class RaftCore
{
    private readonly RaftState _state;
    private readonly RoleTransitions _roles;
    private readonly ElectionLogic _election;
    private readonly LeaderReplication _leader;
    private readonly FollowerReplication _follower;
    private readonly SnapshotTransfer _snapshots;
    private readonly PeerLiveness _liveness;
    private readonly Succession _succession;
    private readonly LeadershipTransfers _transfers;
    private readonly LeaderReview _review;
    private readonly MembershipChanges _changes;
    private readonly DiskHealing _healing;
    private readonly ForcedRecovery _recovery;
    private readonly LeaderReads _leaderReads;
    private readonly ForwardedReads _forwardedReads;
    private readonly Introductions _introductions;
    private readonly StreamGuard _guard;
    private readonly FoundingGate _founding;
    private readonly Action<RaftInput.Received> _receive;
    private readonly CommittedEntries _committed;
    private readonly Action<RaftInput.Received> _handle;
    private bool _started;
    private bool _starting;

    /// <summary>Creates a core from what the journal held, replayed in order.</summary>
    /// <param name="options">Identity, membership, timings and bounds.</param>
    /// <param name="journal">Every event of the journal, oldest first; empty at the very first start.</param>
    /// <param name="stateAt">How far the state machine is restored from a snapshot; null for as far as the newest snapshot in the journal.</param>
    /// <exception cref="ArgumentException">The options contradict each other or the journal.</exception>
    /// <exception cref="InvalidOperationException">The events contradict each other: the journal is damaged.</exception>
    public RaftCore(RaftOptions options, IEnumerable<RaftEvent> journal, LogIndex? stateAt = null)
    {
        options.Validate();
        _state = new RaftState(options);

        // A number that no other run begins with, and enough room above it.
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

    /// <summary>What the core was made with.</summary>
    public RaftOptions Options => _state.Options;

    /// <summary>The time of the latest step.</summary>
    public TimeSpan Now => _state.Now;

    /// <summary>The role now.</summary>
    public Role Role => _state.Role;

    /// <summary>The current term.</summary>
    public Term Term => _state.Term;

    /// <summary>The vote cast in the current term.</summary>
    public NodeId VotedFor => _state.VotedFor;

    /// <summary>Which history of the stream this member belongs to.</summary>
    public Generation Generation => _state.Generation;

    /// <summary>Which stream this member belongs to, as its frames say it; <see cref="StreamIdentity.None"/> until that is certain.</summary>
    public StreamIdentity Identity => _guard.Spoken;

    /// <summary>
    /// True for a member that a forced recovery has excluded: it does nothing any more, and its journal will not start again.
    /// </summary>
    public bool IsFenced => _state.FencedBy is not null;

    /// <summary>This member does nothing any more; what it has written last has still to be confirmed.</summary>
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

    /// <summary>Up to where <see cref="RaftInput.TruncateLog"/> may go: a snapshot covers it, and the state machine has it.</summary>
    public LogIndex MayForgetUpTo => _state.MayForgetUpTo;

    /// <summary>The membership in force.</summary>
    public StreamMembership Membership => _state.Membership;

    /// <summary>The entry that brought the membership in force; 0 when the log has none.</summary>
    public LogIndex MembershipIndex => _state.Memberships.CurrentIndex;

    /// <summary>The membership that was in force when the log ended at <paramref name="index"/>.</summary>
    public StreamMembership MembershipAt(LogIndex index) => _state.Memberships.At(index).Membership;

    /// <summary>Who is to lead after a transfer that is in progress; none when there is none.</summary>
    public NodeId TransferTarget => _state.Leadership?.Transfer?.Target ?? NodeId.None;

    /// <summary>True while a membership change is in progress at this leader.</summary>
    public bool IsChangingMembership => _state.Leadership?.Change is not null || _state.Membership.IsJoint;

    /// <summary>True for a log-only member that leads until an electable voter is up to date; it serves no clients meanwhile.</summary>
    public bool IsCaretaker => _state.Leadership is { TakesCare: true };

    /// <summary>True for a leader that has committed an entry of its own term and so may serve reads; never for a log-only member, which leads only until somebody else can.</summary>
    public bool IsReady => _state.Leadership is { TakesCare: false } leadership && _state.CommitIndex >= leadership.NoOp;

    /// <summary>
    /// True for a leader that may answer reads without a round trip at the time of the latest step (braft: is_leader_lease_valid).
    /// </summary>
    public bool IsLeaderLeaseValid => _state.Leadership is { } leadership && leadership.Lease.IsValid(leadership);

    /// <summary>What a leader knows about its peers, in order of ids; empty for everybody else.</summary>
    public IReadOnlyList<PeerStatus> Peers => _state.Leadership?.ToStatus() ?? [];

    /// <summary>Entries that clients of this leader proposed and that no quorum has yet.</summary>
    public long UncommittedEntries => _state.Leadership?.Proposals.Entries ?? 0;

    /// <summary>The same in bytes.</summary>
    public long UncommittedBytes => _state.Leadership?.Proposals.Bytes ?? 0;

    /// <summary>True while nothing happens in the stream, and its members have stopped their timers (<see cref="Effect.Quiesced"/>).</summary>
    public bool IsQuiescent => _state.Quiescence.IsOn;

    /// <summary>Reads that wait for their confirmation, here or at the leader.</summary>
    public int PendingReads => (_state.Leadership?.Reads.Count ?? 0) + _forwardedReads.Count;

    /// <summary>Promises that wait for the journal.</summary>
    public int HeldPromises => _state.Outbox.Count;

    /// <summary>This member's incarnation ID (<see cref="RaftOptions.Incarnation"/>); 0 when it has no incarnation.</summary>
    public ulong Incarnation => _state.Incarnations.Own != 0 ? _state.Incarnations.Own : _state.Options.Incarnation;

    /// <summary>True when this member lost its journal while it belonged to the stream, as others have said. It takes no part until it is removed and added again.</summary>
    public bool HasLostJournal => _state.Loss.IsRefused;

    /// <summary>Which members are being healed, and on the leader what that waits for, as text; null when none is.</summary>
    public string? HealingStatus => _healing.Describe();

    /// <summary>True while this member waits to be added, or for the entry that added it: it neither votes nor campaigns.</summary>
    public bool IsJoining => _state.IsJoining;

    /// <summary>True when this member was removed from the stream, according to its log or another member.</summary>
    public bool IsRemoved =>
        _state.WasRemoved || (!_state.IsLeader && !_state.IsJoining && _state.Membership.Find(_state.Self) is null);

    /// <summary>The incarnation of a member of the membership in force that this member knows, and only that one counts for it; 0 when it has not met it.</summary>
    /// <param name="member">The member.</param>
    public ulong KnownIncarnation(NodeId member) => _state.Incarnations.Find(member, _state.Membership.JoinedAt(member))?.Incarnation ?? 0;

    /// <summary>Invalid messages that were dropped without effect.</summary>
    public long DroppedMessages { get; private set; }

    /// <summary>Why the last of them was invalid; empty when there was none.</summary>
    public string LastDropReason { get; private set; } = string.Empty;

    /// <summary>The batch that holds the entry at <paramref name="index"/>, committed or not; null when it is not in memory (<see cref="FirstInMemory"/>).</summary>
    public EntryBatch? BatchAt(LogIndex index) => _state.Log.BatchAt(index);

    /// <summary>The term of the entry at <paramref name="index"/>; null when the log does not hold it.</summary>
    public Term? TermAt(LogIndex index) =>
        index > LogIndex.Zero && index >= LogBase.Index && index <= LastEntry.Index ? _state.Log.TermAt(index) : null;

    /// <summary>The index itself, unless it lies in a gap of the log: then the index of the entry that ends the gap.</summary>
    public LogIndex EntryFrom(LogIndex index) => _state.Log.Gaps.EntryFrom(index);

    /// <summary>The number of entries after one index of the log up to another, without the indexes in gaps.</summary>
    public long CountEntries(LogIndex after, LogIndex last) => _state.Log.Gaps.Count(after, last);

    /// <summary>
    /// Describes a snapshot of a state machine that has applied everything up to <paramref name="applied"/>; null when the log has moved
    /// beyond it, or while <see cref="DurableIndex"/> is below it: a state machine that is ahead of its log
    /// (<see cref="RaftOptions.ApplyBeforeOwnDisk"/>) can be saved, but the snapshot counts only when the log has reached that index too.
    /// </summary>
    public SnapshotInfo? DescribeSnapshot(LogIndex applied) =>
        applied > LogIndex.Zero && applied >= LogBase.Index && applied <= _state.MayBeSnapshotUpTo && EntryFrom(applied) == applied
            ? new SnapshotInfo(_state.Log.IdAt(applied), MembershipAt(applied).Of(_state.Identity))
            : null;

    /// <summary>Takes one input and returns what has to be done, in order.</summary>
    /// <param name="now">Time since an arbitrary origin; never goes back.</param>
    /// <param name="input">What happened.</param>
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

        // Each of these may end the leadership.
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
            _leader.Sender.ContinueSparing(leadership);
            _leader.ReviewHeartbeats(leadership);
        }

        return _state.Effects;
    }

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
                _state.ConfirmDurable(durable.Mark);
                _election.OnDurable();
                _leader.TryCommit();
                _recovery.OnDurable();
                _committed.OnDurable();
                if (!HasEnded)
                {
                    BeginWhenReady();
                    _introductions.Release(_handle);
                }

                break;

            case RaftInput.Applied applied:
                _state.ReportApplied(applied.Index);
                _follower.OnApplied(applied.AwaitsLog);
                break;

            case RaftInput.TellCommits tell:
                _leader.TellCommits(tell);
                break;

            case RaftInput.ReadIndex read:
                Read(read);
                break;

            case RaftInput.TimerElapsed elapsed:
                if (_state.Timers.Take(elapsed.Timer, elapsed.Generation))
                {
                    Tick(elapsed.Timer);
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
                _election.OnAsked();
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
                Invariant.That(!_started && !_starting, "A core starts once.");
                _starting = true;
                _state.BeginToApply();
                _founding.Begin();
                BeginWhenReady();
                break;

            default:
                throw new ArgumentException($"Inputs of type {input.GetType().Name} are unknown.", nameof(input));
        }
    }

    internal bool AwaitsHealing(NodeId id) => _healing.AwaitsHealing(id);

    /// <summary>A member takes part when its incarnation is on its disk.</summary>
    private void BeginWhenReady()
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

    private void Tick(RaftTimer timer)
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
                _leader.Sender.OnSparedDue();
                break;
        }
    }

    private void Read(RaftInput.ReadIndex read)
    {
        if (_state.Leadership is not { } leadership)
        {
            _forwardedReads.Ask(read.Ticket);
        }
        else if (read.Lease && leadership.Lease.IsValid(leadership))
        {
            _state.Emit(new Effect.ReadReady(read.Ticket, _state.CommitIndex));
        }
        else
        {
            leadership.Reads.Ask(read.Ticket);
        }
    }
}
