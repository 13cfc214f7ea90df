using System.Collections.Immutable;
using RaftActors.Features.Tables;
using RaftActors.Internal.Diagnostics;

namespace RaftActors;

/// <summary>What one member knows about one stream at one moment.</summary>
public sealed record StreamStatus
{
    /// <summary>The stream.</summary>
    public required StreamId Stream { get; init; }

    /// <summary>Its name; null when it has none.</summary>
    public string? Name { get; init; }

    /// <summary>This member.</summary>
    public required NodeId Node { get; init; }

    /// <summary>Its role.</summary>
    public Role Role { get; init; }

    /// <summary>The current term.</summary>
    public Term Term { get; init; }

    /// <summary>The vote cast in that term.</summary>
    public NodeId VotedFor { get; init; }

    /// <summary>The leader, if known.</summary>
    public NodeId Leader { get; init; }

    /// <summary>
    /// When this member learned of the current leader, by its wall clock; on the leader, when it began to lead. Null while none is known.
    /// </summary>
    public DateTimeOffset? LeaderSince { get; init; }

    /// <summary>Which history of the stream this member belongs to; above 0 when a recovery was forced.</summary>
    public Generation Generation { get; init; }

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex CommitIndex { get; init; }

    /// <summary>
    /// The term of the entry at <see cref="CommitIndex"/>; 0 when there is none, or when the log does not hold it any more.
    /// </summary>
    public Term CommitTerm { get; init; }

    /// <summary>The highest index applied to the state machine. Read atomically with <see cref="StateHash"/>.</summary>
    public LogIndex AppliedIndex { get; init; }

    /// <summary>The last entry of the log.</summary>
    public EntryId LastEntry { get; init; }

    /// <summary>The highest index whose journal write is confirmed.</summary>
    public LogIndex DurableIndex { get; init; }

    /// <summary>The last index that the newest snapshot covers; 0 when there is none.</summary>
    public LogIndex SnapshotIndex { get; init; }

    /// <summary>The membership in effect.</summary>
    public StreamMembership Membership { get; init; } = StreamMembership.Empty;

    /// <summary><see cref="IStateMachine.StateHash"/> at <see cref="AppliedIndex"/>; 0 if it has thrown.</summary>
    public ulong StateHash { get; init; }

    /// <summary>The last index at which this member's state was found equal to the majority's; 0 when none was since it started.</summary>
    public LogIndex VerifiedIndex { get; init; }

    /// <inheritdoc cref="Features.Versions.RuleEntries.DecidedUpTo"/>
    internal LogIndex DecidedIndex { get; init; }

    /// <summary>The <see cref="IStateMachine.StateMachineVersion"/> of this member's code.</summary>
    public int StateMachineVersion { get; init; }

    /// <summary>The state machine version in force, as far as this member has applied the log.</summary>
    public int EffectiveVersion { get; init; }

    /// <summary>The version of this member's SQLite library, such as 3.53.3; null unless its state is in SQLite.</summary>
    public string? SqliteVersion { get; init; }

    /// <summary>
    /// True while this member runs a build that is not finalized, so that the previous one can still take over. It is false in all streams
    /// as soon as this node knows that one of them has finalized the deployment. A catalog's own stream answers for its tenants.
    /// </summary>
    public bool IsRollbackPossible { get; init; }

    /// <summary>While <see cref="IsRollbackPossible"/>: what keeps the build from being finalized, if known.</summary>
    public string? FinalizationWaitsFor { get; init; }

    /// <summary>Client sessions that are open at <see cref="AppliedIndex"/>.</summary>
    public int Sessions { get; init; }

    /// <summary>The replication progress of the other members; only a leader knows it.</summary>
    public ImmutableArray<StreamPeerStatus> Peers { get; init; } = [];

    /// <summary>The identity of the stream, the same on all of its members and of no other stream; <see cref="StreamIdentity.None"/> until it has one.</summary>
    public StreamIdentity Identity { get; init; }

    /// <summary>This member's incarnation ID, generated when it started with an empty journal; 0 while it is not known.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>True when this member lost its journal while it belonged to the stream: it takes no part until it is removed and added again.</summary>
    public bool HasLostJournal { get; init; }

    /// <summary>The lengths of the stream's queues.</summary>
    public QueueSizes Queues { get; init; } = new();

    /// <summary>The stream's health on this member.</summary>
    public StreamHealth Health { get; init; }

    /// <summary>Why it failed; null when <see cref="Health"/> is not <see cref="StreamHealth.Failed"/>.</summary>
    public string? FailureReason { get; init; }

    /// <summary>Why <see cref="Health"/> is not <see cref="StreamHealth.Healthy"/>, and what to do about it; null when it is.</summary>
    public string? HealthReason { get; init; }

    /// <summary>
    /// True when a request is likely to succeed: this member participates and is up to date, a leader is known, and on the leader the first
    /// entry of its term is committed. Load balancers should use this.
    /// </summary>
    public bool IsReady { get; init; }

    /// <summary>
    /// True on a leader that may answer <see cref="ReadConsistency.Lease"/> without a round trip now (braft: is_leader_lease_valid).
    /// </summary>
    public bool IsLeaderLeaseValid { get; init; }

    /// <summary>True while this member is in read-only mode (<see cref="RaftStream.EnterReadOnlyModeAsync"/>), whatever its role.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>When this stream last received anything from a peer; null if it never did.</summary>
    public DateTimeOffset? LastPeerActivity { get; init; }

    /// <summary>
    /// The longest delay of this member's election and heartbeat timers in about the last 30 to 60 seconds. If it approaches the election
    /// timeout, members suspect each other of being dead.
    /// </summary>
    public TimeSpan TimerLag { get; init; }

    /// <summary>The last entry that the backup folder can restore, whichever node has saved it; 0 if that is not known.</summary>
    internal long BackedUpIndex { get; init; }

    /// <summary>What <see cref="HealthReason"/> or <see cref="FailureReason"/> says, as codes for the diagnosis.</summary>
    internal Faults Faults { get; init; }

    /// <summary>The entry at which the state machine has stopped or hangs, and which may be skipped; null if there is none.</summary>
    internal LogIndex? StoppedAt { get; init; }

    /// <summary>Counts the entries between two indexes of this member's log.</summary>
    internal EntryCounter Entries { get; init; } = EntryCounter.WithoutLog;

    /// <summary>A restart of the process would cure what <see cref="HealthReason"/> says.</summary>
    internal bool NeedsRestart { get; init; }

    /// <summary>It does not serve only because a deployment that adds or removes the stream is under way.</summary>
    internal bool AwaitsRollout { get; init; }

    /// <summary>It is not ready only because an election or a transfer has just begun.</summary>
    internal bool IsChangingLeader { get; init; }

    /// <summary>The nodes that have blocked the finalization of its build for too long.</summary>
    internal IReadOnlyList<NodeId> BlockingNodes { get; init; } = [];

    /// <summary>The replay after its start is yet to be checked, or is wrong. A rollout has to wait for that, even for a tenant.</summary>
    internal bool HoldsNode { get; init; }

    /// <summary>Null for a byte state machine, and when the state machine was too busy to say.</summary>
    internal TableUsage? Timers { get; init; }

    /// <inheritdoc cref="Timers"/>
    internal TableUsage? Keys { get; init; }
}

/// <summary>The replication progress of a peer, as its leader sees it.</summary>
/// <param name="Node">The peer.</param>
/// <param name="Match">The highest index known to be in its log, on its disk.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="State">
/// The replication state, as text: Probing, Replicating, InstallingSnapshot, or AnotherIncarnation when it lost its journal: remove it and
/// add it again.
/// </param>
/// <param name="Reachable">False while the transport says that it cannot be reached.</param>
public sealed record StreamPeerStatus(NodeId Node, LogIndex Match, LogIndex Next, string State, bool Reachable);

/// <summary>The lengths of the queues in one stream's actors.</summary>
public sealed record QueueSizes
{
    /// <summary>Requests of clients that are not answered yet.</summary>
    public int OpenRequests { get; init; }

    /// <summary>Proposals that wait for a leader to be known.</summary>
    public int WaitingForLeader { get; init; }

    /// <summary>Proposals forwarded to the leader and not answered yet.</summary>
    public int Forwarded { get; init; }

    /// <summary>Proposals in the log that are not applied yet.</summary>
    public int Waiters { get; init; }

    /// <summary>Committed entries that are not applied yet.</summary>
    public long ApplyQueue { get; init; }

    /// <summary>Journal writes that are not confirmed yet.</summary>
    public int JournalWrites { get; init; }

    /// <summary>Bytes in those writes.</summary>
    public long JournalBytes { get; init; }

    /// <summary>How long the journal takes for a write, averaged over the last few; zero when it has written nothing for seconds.</summary>
    public TimeSpan JournalWriteTime { get; init; }

    /// <summary>Reads that wait for their confirmation.</summary>
    public int Reads { get; init; }
}

/// <summary>
/// The health of a stream on one member. More values may be added; treat an unknown one as a member that cannot serve now, and check
/// <see cref="StreamStatus.IsReady"/>.
/// </summary>
public enum StreamHealth
{
    /// <summary>Recovering, or waiting to be restarted after a crash.</summary>
    Starting = 0,

    /// <summary>Takes part, and a leader is known.</summary>
    Healthy = 1,

    /// <summary>Takes part, but no leader is known.</summary>
    NoLeader = 2,

    /// <summary>
    /// An operator is needed. Either the journal is lost, damaged or unwritable, or a forced recovery has excluded this member; it then no
    /// longer participates. Or the state machine has failed; the member then votes and stores the log, but applies nothing.
    /// </summary>
    Failed = 3,

    /// <summary>Serves, but has met a node that holds a separately founded history of this stream. An operator has to choose one.</summary>
    Conflict = 11,

    /// <summary>Stopped.</summary>
    Stopped = 4,

    /// <summary>Has not yet applied what was committed when it started, or is far behind a new leader. This resolves by itself.</summary>
    CatchingUp = 5,

    /// <summary>This member was removed from the stream. Stop it, or add it again.</summary>
    Removed = 6,

    /// <summary>
    /// Participates, but a disk write takes as long as an election timeout or far longer than on other voters, or the disk does not respond
    /// at all, in which case <see cref="StreamStatus.IsReady"/> is false too. This ends when the disk recovers.
    /// </summary>
    SlowDisk = 7,

    /// <summary>The log holds something that needs a newer version of the application. The member votes, but has paused applying.</summary>
    NeedsUpgrade = 12,

    /// <summary>
    /// The member's state differs from the majority's, or from the one that it had before its restart. It votes, but does not serve until
    /// the build is rolled back, or <see cref="IStreamOperator.RebuildAsync"/>.
    /// </summary>
    Diverged = 13,

    /// <summary>The members' states differ and no majority agrees, so it is unknown which is right. Reads go on; writes stop.</summary>
    Disputed = 14,

    /// <summary>The typed state does not read back as it was saved. The member serves, but takes no snapshots, so its log grows.</summary>
    SnapshotMismatch = 15,

    /// <summary>The member serves, but as leader could not read or replace the snapshot or entries that a follower needed.</summary>
    UnreadableStorage = 16,

    /// <summary>
    /// For ten seconds the state machine has made no progress, or no read has succeeded. The member votes, but does not serve. This ends a
    /// few seconds after its cause, also without requests.
    /// </summary>
    Stalled = 17,

    /// <summary>The member serves, but something keeps failing or waiting, such as its writes, its snapshots or a durable reader.</summary>
    Degraded = 18,
}
