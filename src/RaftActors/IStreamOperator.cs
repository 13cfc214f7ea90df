namespace RaftActors;

/// <summary>
/// What operators can have done to a stream, with the same answers wherever it is: on this node (<see cref="RaftStream"/>), through another
/// one (<see cref="RaftAdmin.OperatorAt"/>), or here with what only the leader can do asked of the leader (<see
/// cref="RaftAdmin.OperatorOf"/>).
/// </summary>
/// <remarks>
/// Requests to another node throw <see cref="NodeUnreachableException"/> when it does not answer, or does not take such requests. A forced
/// recovery concerns several nodes at once: <see cref="RaftAdmin.RecoverAsync"/>.
/// </remarks>
public interface IStreamOperator
{
    /// <summary>The stream.</summary>
    StreamId Id { get; }

    /// <summary>Changes who belongs to the stream, or how many members decide. Done by the leader.</summary>
    /// <param name="change">What is wanted.</param>
    /// <param name="timeout">How long to wait for the outcome; null for a while in which a new member can catch up.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    Task<MembershipAnswer> ChangeMembershipAsync(
        MembershipChange change, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lets another member lead, without a gap. Done by the leader; when the target does not take over in time, it serves on.
    /// </summary>
    /// <param name="target">The voter that shall lead; <see cref="NodeId.None"/> for whoever is furthest.</param>
    /// <param name="timeout">When the leader serves on; null for the default.</param>
    /// <param name="cancellationToken">Stops waiting, not the transfer.</param>
    Task<TransferAnswer> TransferLeadershipAsync(
        NodeId target = default, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Stops the replication of a member for a while, see <see cref="RaftStream.PauseReplicationAsync"/>. Done by the leader.
    /// </summary>
    /// <param name="peer">The member.</param>
    /// <param name="duration">How long, at most <c>max-replication-pause</c>; zero: go on at once.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken = default);

    /// <summary>Lets this very member take a snapshot now.</summary>
    /// <param name="cancellationToken">Stops waiting, not the snapshot.</param>
    Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken = default);

    /// <summary>Lets the log of this very member forget entries, see <see cref="RaftStream.TruncateLogAsync"/>.</summary>
    /// <param name="firstKept">The first entry to keep.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken = default);

    /// <summary>Changes settings of this very member while it runs, see <see cref="RaftStream.TuneAsync"/>.</summary>
    /// <param name="tuning">What to change.</param>
    /// <param name="cancellationToken">Stops waiting; the change is made all the same.</param>
    Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken = default);

    /// <summary>Lets this very member refuse writes while it leads, see <see cref="RaftStream.EnterReadOnlyModeAsync"/>.</summary>
    /// <param name="cancellationToken">Stops waiting; the mode is set all the same.</param>
    Task EnterReadOnlyModeAsync(CancellationToken cancellationToken = default);

    /// <summary>Ends what <see cref="EnterReadOnlyModeAsync"/> began.</summary>
    /// <param name="cancellationToken">Stops waiting; the mode is ended all the same.</param>
    Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Skips, on all members and for good, an entry that has stopped every member's state machine. Only the leader can. Refused if any
    /// member has applied the entry or does not answer.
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
    /// <param name="timeout">How long the copy may take; null for 10 minutes.</param>
    /// <param name="cancellationToken">Stops waiting, not the rebuild.</param>
    Task<RepairAnswer> RebuildAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RebuildAsync)}.");

    /// <summary>Lets this very member stand for election now.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task TriggerElectionAsync(CancellationToken cancellationToken = default);

    /// <summary>Lets this very member give up leading at once; does nothing when it does not lead.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task StepDownAsync(CancellationToken cancellationToken = default);
}
