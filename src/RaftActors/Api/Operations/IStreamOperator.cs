namespace RaftActors;

/// <summary>
/// The administrative operations on a stream. The answers are the same on this node (<see cref="RaftStream"/>), through another node
/// (<see cref="RaftAdmin.OperatorAt"/>), and on this node with leader-only requests forwarded to the leader
/// (<see cref="RaftAdmin.OperatorOf"/>).
/// </summary>
/// <remarks>
/// Requests to another node throw <see cref="NodeUnreachableException"/> when it does not answer, or does not accept such requests. A
/// forced recovery involves several nodes at once; see <see cref="RaftAdmin.RecoverAsync"/>.
/// </remarks>
public interface IStreamOperator
{
    /// <summary>The stream.</summary>
    StreamId Id { get; }

    /// <summary>Changes the members or the quorum rule. Only the leader can do this.</summary>
    /// <param name="change">The change.</param>
    /// <param name="timeout">How long to wait for the outcome; null for a default that lets a new member catch up.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    Task<MembershipAnswer> ChangeMembershipAsync(
        MembershipChange change, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Transfers leadership to another member. Only the leader can do this. If the target does not take over in time, the leader resumes
    /// serving.
    /// </summary>
    /// <param name="target">The voter that is to lead; <see cref="NodeId.None"/> for the most up-to-date one.</param>
    /// <param name="timeout">How long until the leader abandons the transfer; null for the default.</param>
    /// <param name="cancellationToken">Stops waiting, not the transfer.</param>
    Task<TransferAnswer> TransferLeadershipAsync(
        NodeId target = default, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Pauses replication to a member; see <see cref="RaftStream.PauseReplicationAsync"/>. Only the leader can do this.</summary>
    /// <param name="peer">The member.</param>
    /// <param name="duration">How long, at most <c>max-replication-pause</c>; zero resumes replication at once.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken = default);

    /// <summary>Makes this member take a snapshot now.</summary>
    /// <param name="cancellationToken">Stops waiting, not the snapshot.</param>
    Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken = default);

    /// <summary>Deletes old entries from this member's log; see <see cref="RaftStream.TruncateLogAsync"/>.</summary>
    /// <param name="firstKept">The first entry to keep.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken = default);

    /// <summary>Changes settings of this member while it runs; see <see cref="RaftStream.TuneAsync"/>.</summary>
    /// <param name="tuning">What to change.</param>
    /// <param name="cancellationToken">Stops waiting; the change is made anyway.</param>
    Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken = default);

    /// <summary>Makes this member refuse writes while it leads; see <see cref="RaftStream.EnterReadOnlyModeAsync"/>.</summary>
    /// <param name="cancellationToken">Stops waiting; the mode is set anyway.</param>
    Task EnterReadOnlyModeAsync(CancellationToken cancellationToken = default);

    /// <summary>Ends the mode that <see cref="EnterReadOnlyModeAsync"/> set.</summary>
    /// <param name="cancellationToken">Stops waiting; the mode is ended anyway.</param>
    Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Skips, permanently and on all members, an entry at which every member's state machine has stopped or hangs. Only the leader can.
    /// Refused if any member has applied the entry or does not answer.
    /// </summary>
    /// <param name="index">The entry, as <see cref="StreamStatus.HealthReason"/> names it.</param>
    /// <param name="confirm">False only checks the members and returns the entry in readable form.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(SkipEntryAsync)}.");

    /// <summary>
    /// Replaces this member's state with a fresh snapshot of the leader's; without snapshots, the member replays its log. It keeps its
    /// log and its vote, and does not serve meanwhile.
    /// </summary>
    /// <param name="timeout">
    /// How long the copy may take; null for 10 minutes. For a state on disk only the wait ends then, and the rebuild continues.
    /// </param>
    /// <param name="cancellationToken">Stops waiting, not the rebuild.</param>
    Task<RepairAnswer> RebuildAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RebuildAsync)}.");

    /// <summary>Makes this member start an election now.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task TriggerElectionAsync(CancellationToken cancellationToken = default);

    /// <summary>Makes this member step down at once; does nothing unless it is the leader.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task StepDownAsync(CancellationToken cancellationToken = default);
}
