using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Features.Jobs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host;
using RaftActors.Internal.Scheduling;

namespace RaftActors;

/// <summary>
/// The client handle of one stream on this node, for proposals, reads and status. Thread-safe and cheap; it stays valid when the stream's
/// actors restart.
/// </summary>
public sealed partial class RaftStream : IStreamOperator
{
    /// <summary>How long a status request waits for the stream's actors before it is answered with what is known so far.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1);

    /// <summary>This member's settings, published status and request gate, which outlive restarts of its actors.</summary>
    private readonly StreamLink _link;

    /// <summary>The clock on which the deadlines of requests are computed.</summary>
    private readonly RaftClock _clock;

    /// <summary>Creates the handle of a member. It keeps no state of its own, so any number of handles may share one link.</summary>
    internal RaftStream(StreamLink link, RaftClock clock)
    {
        _link = link;
        _clock = clock;
    }

    /// <summary>The ID of the stream.</summary>
    public StreamId Id => _link.Id;

    /// <summary>The node ID of the local member.</summary>
    public NodeId NodeId => _link.Self;

    /// <summary>The definition with which the stream was started on this node.</summary>
    public StreamDefinition Definition => _link.Definition;

    /// <summary>Accepts <see cref="Propose"/> and <see cref="Query"/> from any actor, local or remote, and replies to the sender.</summary>
    public IActorRef Ref => _link.Gate.Stream;

    /// <summary>This member's settings, published status and request gate, for other parts of the runtime.</summary>
    internal StreamLink Link => _link;

    /// <summary>The term in which this member leads with an up-to-date state; zero while it does not.</summary>
    internal Term LeadingTerm => _link.Status.Leading.Current;

    /// <summary>The clock on which the deadlines of requests to this member are computed.</summary>
    internal RaftClock Clock => _clock;

    /// <summary>
    /// Replicates and applies <paramref name="data"/>. The type of the answer tells the outcome. The task fails only with
    /// <see cref="ProposalCanceledException"/>, which says whether the proposal was still queued, and so certainly not proposed, or may be
    /// in a log.
    /// </summary>
    /// <param name="data">The bytes; copied before this method returns.</param>
    /// <param name="options">Key, expected term, forwarding, timeout; null for the defaults.</param>
    /// <param name="cancellationToken">Withdraws the proposal while it is queued; after that, only stops waiting.</param>
    public Task<ProposalAnswer> ProposeAsync(ReadOnlyMemory<byte> data, ProposeOptions? options = null, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return CancelledTask(cancellationToken);
        }

        LocalProposal proposal = new(options ?? ProposeOptions.Default, _link.Gate.Clients.UsesConsensusThread);
        ProposalRefused? refusal = Submit(proposal, data, options);
        if (refusal is not null)
        {
            return Task.FromResult<ProposalAnswer>(refusal);
        }

        return cancellationToken.CanBeCanceled ? proposal.WaitAsync(cancellationToken) : proposal.Task;
    }

    /// <summary>
    /// The same as <see cref="ProposeAsync"/> for many small proposals: it allocates nothing but the answer. It cannot be cancelled, and
    /// its result must immediately be either awaited, exactly once, or converted to a task (<see cref="ValueTask{TResult}.AsTask"/>);
    /// awaiting it again throws <see cref="InvalidOperationException"/>.
    /// </summary>
    /// <param name="data">The bytes; copied before this method returns.</param>
    /// <param name="options">Key, expected term, forwarding, timeout; null for the defaults.</param>
    public ValueTask<ProposalAnswer> ProposeValueAsync(ReadOnlyMemory<byte> data, ProposeOptions? options = null)
    {
        PooledProposal proposal = _link.Gate.Proposals.Take();
        ProposalRefused? refusal = Submit(proposal, data, options);
        return refusal is null ? proposal.Task : ValueTask.FromResult<ProposalAnswer>(refusal);
    }

    /// <summary>
    /// Like <see cref="ProposeValueAsync"/>, without allocating an answer: a committed and applied entry needs no heap memory except in the
    /// log. The same conditions hold: it cannot be cancelled, and its result must be awaited immediately and exactly once.
    /// </summary>
    /// <param name="data">The bytes; copied before this method returns.</param>
    /// <param name="options">Key, expected term, forwarding, timeout; null for the defaults.</param>
    public ValueTask<ProposalOutcome> ProposeOutcomeAsync(ReadOnlyMemory<byte> data, ProposeOptions? options = null) =>
        ProposePooledAsync(data, options, CancellationToken.None);

    /// <summary>Runs <see cref="IStateMachine.Query"/> on this member, with the requested consistency.</summary>
    /// <param name="query">What the state machine gets; must not be changed while the task runs.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    public Task<ReadAnswer> QueryAsync(ReadOnlyMemory<byte> query, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        ReadAsync(query, isBarrier: false, consistency, timeout: null, cancellationToken);

    /// <summary>
    /// Runs <see cref="IStateMachine.Query"/> on this member, with the requested consistency, and with a timeout in place of
    /// <c>client-timeout</c>.
    /// </summary>
    /// <param name="query">What the state machine gets; must not be changed while the task runs.</param>
    /// <param name="timeout">How long the query may take: positive, or <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    [OverloadResolutionPriority(-1)]
    public Task<ReadAnswer> QueryAsync(
        ReadOnlyMemory<byte> query,
        TimeSpan timeout,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        ReadAsync(query, isBarrier: false, consistency, PendingRead.Limit(timeout), cancellationToken);

    /// <summary>
    /// Waits until this member's state machine is up to date for the requested consistency. The application may then read its state
    /// directly.
    /// </summary>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<ReadAnswer> ReadBarrierAsync(ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        ReadAsync(default, isBarrier: true, consistency, timeout: null, cancellationToken);

    /// <summary>
    /// The stream's status on this member, also when it has failed or stopped. This calls <see cref="IStateMachine.StateHash"/>.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<StreamStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        StatusSurvey.AskAsync(this).WaitAsync(cancellationToken);

    /// <summary>
    /// Gets the status without the state hash. It runs none of the application's code, so health checks and others can poll it.
    /// </summary>
    internal Task<StreamStatus> ProbeAsync(CancellationToken cancellationToken = default) =>
        RequestStatus(computesHash: false).Task.WaitAsync(cancellationToken);

    /// <summary>
    /// Sends a status request to the stream's actors, and returns it, so that the caller can await its task.
    /// <paramref name="computesHash"/> asks for the state hash, and <paramref name="wantsDigest"/> for the digest of the state that members
    /// compare to detect a divergence. The request is admitted even if the stream is overloaded.
    /// </summary>
    internal PendingStatus RequestStatus(bool computesHash, bool wantsDigest = false)
    {
        PendingStatus request = new(_link)
        {
            Deadline = _clock.Now + StatusTimeout,
            ComputesHash = computesHash,
            WantsDigest = wantsDigest,
        };

        // Not counted among the open requests: the status of an overloaded stream must still be available.
        _link.Gate.SendUncounted(request);
        return request;
    }

    /// <summary>Reads one entry that is known to be committed, from this member's log.</summary>
    /// <param name="index">Its log index.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<CommittedEntryAnswer> ReadCommittedAsync(LogIndex index, CancellationToken cancellationToken = default)
    {
        if (index.Value <= 0)
        {
            return Task.FromResult<CommittedEntryAnswer>(new CommittedEntryUnavailable("the first entry has index 1"));
        }

        return AskAsync(new PendingEntryRead(index), _link.Settings.ClientTimeout, cancellationToken);
    }

    /// <summary>
    /// Adds a member, or changes the kind, address or priority of an existing one. A new voter first catches up as a learner. Only the
    /// leader can do this; other members refuse and name the leader.
    /// </summary>
    /// <param name="member">
    /// The member with its new properties. Its node is started with <see cref="StreamDefinition.Join"/>, before or after this call.
    /// </param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> AddMemberAsync(Member member, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(member);
        return ChangeMembershipAsync(new MembershipChange.Add(member), timeout, cancellationToken);
    }

    /// <summary>Removes a member, which may be this one or a dead one, or withdraws one that is being added.</summary>
    /// <param name="id">The member.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> RemoveMemberAsync(NodeId id, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeMembershipAsync(new MembershipChange.Remove(id), timeout, cancellationToken);

    /// <summary>Replaces the stream's members, by joint consensus if more than one vote changes.</summary>
    /// <param name="members">All members of the new membership.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> ChangeMembersAsync(ImmutableArray<Member> members, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeMembershipAsync(new MembershipChange.Replace(members), timeout, cancellationToken);

    /// <summary>Promotes a learner or log-only member to a voter, once it has caught up.</summary>
    /// <param name="id">The member.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> PromoteAsync(NodeId id, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeMemberAsync(id, MemberKind.Voter, null, timeout, cancellationToken);

    /// <summary>Changes the kind of a member, and its priority.</summary>
    /// <param name="id">The member.</param>
    /// <param name="kind">Its new kind.</param>
    /// <param name="priority">Its new election priority; null to keep the current one.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> ChangeMemberAsync(NodeId id, MemberKind kind, int? priority = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeMembershipAsync(new MembershipChange.ChangeKind(id, kind, priority), timeout, cancellationToken);

    /// <summary>
    /// Changes the quorum sizes, and the groups that every commit must include (NuRaft: custom quorum sizes; DCF: MAJORITY_GROUPS).
    /// </summary>
    /// <param name="rule">The new rule. If it does not fit the voters, the refusal gives the numbers.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> ChangeQuorumAsync(QuorumRule rule, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeMembershipAsync(new MembershipChange.ChangeQuorum(rule), timeout, cancellationToken);

    /// <summary>Makes any membership change, optionally together with a new quorum rule.</summary>
    /// <param name="change">The change.</param>
    /// <param name="timeout">How long to wait for the outcome; null for twice <c>catch-up-timeout</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the change.</param>
    public Task<MembershipAnswer> ChangeMembershipAsync(MembershipChange change, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        TimeSpan limit = timeout ?? _link.Settings.CatchUpTimeout * 2;
        return change is MembershipChange.Remove removal && _link.Status.Work.Jobs.Holders.Contains(removal.Id)
            ? RemoveAfterJobsAsync(removal, limit).WaitAsync(cancellationToken)
            : AskAsync(new PendingMembershipChange(change), limit, cancellationToken);
    }

    /// <summary>
    /// Continues the stream without a majority, from this member's log. Use it only when a majority is permanently lost: acknowledged
    /// writes that this member does not have are lost. This member begins a new history of the stream (a <em>generation</em>), leads it
    /// alone, and adds the other survivors as soon as they answer. Any member that is not named is fenced: it stops permanently when it
    /// learns of the new history, and may return only with an empty disk. See docs/internals/protocol.md, "Forced recovery" (braft:
    /// reset_peers; DCF: dcf_set_work_mode). Prefer <see cref="RaftAdmin.RecoverAsync"/>, which asks all survivors and picks the most
    /// up-to-date one.
    /// </summary>
    /// <param name="survivors">Every member that is to remain in the stream, including this one.</param>
    /// <param name="reports">The log positions of the others. The recovery is refused if one is more up to date than this member.</param>
    /// <param name="acceptShorterLog">True to proceed although another survivor is more up to date.</param>
    /// <param name="cancellationToken">Stops waiting, not the recovery.</param>
    public Task<RecoveryAnswer> ForceRecoveryAsync(
        IEnumerable<NodeId> survivors, IEnumerable<SurvivorReport>? reports = null, bool acceptShorterLog = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(survivors);
        return RecoverAsync([.. survivors], [.. reports ?? []], acceptShorterLog, [], cancellationToken);
    }

    /// <summary>
    /// Does the work of <see cref="ForceRecoveryAsync"/>. It also takes the survivors' current addresses in <paramref name="places"/>,
    /// because they may have moved.
    /// </summary>
    internal Task<RecoveryAnswer> RecoverAsync(
        ImmutableArray<NodeId> survivors, ImmutableArray<SurvivorReport> reports, bool acceptShorterLog, ImmutableArray<(NodeId Id, string Address)> places, CancellationToken cancellationToken = default)
    {
        RaftInput.ForceRecovery input = new(0, survivors, reports, acceptShorterLog)
        {
            Places = places,
            Date = _clock.Date,
        };
        return AskAsync(new PendingRecovery(input), _link.Settings.ClientTimeout, cancellationToken);
    }

    /// <summary>
    /// Transfers leadership. The leader stops accepting proposals, which wait for the next leader, brings the target up to date and asks it
    /// to start an election. If that does not succeed in time, the leader resumes serving.
    /// </summary>
    /// <param name="target">The voter that is to lead; <see cref="NodeId.None"/> for the most up-to-date one.</param>
    /// <param name="timeout">How long until the leader abandons the transfer; null for <c>election-timeout-max</c>.</param>
    /// <param name="cancellationToken">Stops waiting, not the transfer.</param>
    public Task<TransferAnswer> TransferLeadershipAsync(NodeId target = default, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        TimeSpan limit = timeout ?? _link.Settings.ElectionTimeoutMax;
        return AskAsync(new PendingTransferRequest(target, limit), limit + _link.Settings.ElectionTimeoutMax, cancellationToken);
    }

    /// <summary>
    /// Pauses replication to a member (DCF: <c>dcf_pause_rep</c>): the leader sends it heartbeats, but neither entries nor snapshots. It is
    /// not considered unhealthy and does not campaign, but it acknowledges nothing: if the other voters are not a quorum, nothing is
    /// committed until the pause ends. The pause ends after its duration, when the leader changes, and when the member is removed. Call it
    /// on the leader.
    /// </summary>
    /// <param name="peer">The member.</param>
    /// <param name="duration">How long from now on, at most <c>max-replication-pause</c>; zero resumes replication at once.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    public Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingPause(peer, duration), _link.Settings.ClientTimeout, cancellationToken);

    /// <summary>
    /// Makes this member start an election now, without waiting for a timeout. Does nothing if the member leads or campaigns already, may
    /// not lead, or a leader's read lease may rely on it. Voters that still hear a leader refuse their votes: to replace a live leader, use
    /// <c>TransferLeadershipAsync</c>.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task TriggerElectionAsync(CancellationToken cancellationToken = default) =>
        AskAsync(new PendingElection(), _link.Settings.ClientTimeout, cancellationToken);

    /// <summary>
    /// Makes the leader step down at once, and asks the most up-to-date voter to take over; does nothing on other members. Clients that
    /// wait for an uncommitted entry are told that the outcome is unknown.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task StepDownAsync(CancellationToken cancellationToken = default) =>
        AskAsync(new PendingStepDown(), _link.Settings.ClientTimeout, cancellationToken);

    /// <summary>
    /// Takes a snapshot of this member's state machine now, and compacts the log that it covers. Other members take their own. A call that
    /// arrives while a snapshot is being taken waits for that one.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting, not the snapshot.</param>
    public Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken = default) =>
        AskAsync(new PendingSnapshot(), _link.Settings.SnapshotTimeout, cancellationToken);

    /// <inheritdoc/>
    public override string ToString() => $"stream {Id} on node {NodeId}";

    /// <summary>
    /// Proposes with a pooled proposal, so that a committed write allocates nothing here, and supports cancellation. A cancellation arrives
    /// as an outcome, so the caller must pass any outcome that is not committed to <see cref="PooledProposal.ThrowIfCancelled"/>. If
    /// <paramref name="isCopy"/> is true, nobody else holds the bytes, and they are not copied.
    /// </summary>
    internal ValueTask<ProposalOutcome> ProposePooledAsync(
        ReadOnlyMemory<byte> data, ProposeOptions? options, CancellationToken token, bool isCopy = false)
    {
        if (token.IsCancellationRequested)
        {
            throw new ProposalCanceledException(isCertainlyNotProposed: true, token);
        }

        PooledProposal proposal = _link.Gate.Proposals.Take();
        ProposalRefused? refusal = Submit(proposal, data, options, isCopy);
        if (refusal is not null)
        {
            return ValueTask.FromResult(new ProposalOutcome(refusal));
        }

        proposal.CancelOn(token);
        return proposal.Outcome;
    }

    /// <summary>
    /// Checks a proposal's limits, fills it with the data and its deadline, and passes it to the request gate. All ways to propose share
    /// this, and differ only in how they deliver the answer. Returns the refusal if the check fails, and otherwise null.
    /// </summary>
    private ProposalRefused? Submit(CopiedProposal proposal, ReadOnlyMemory<byte> data, ProposeOptions? options, bool isCopy = false)
    {
        options ??= ProposeOptions.Default;
        if (ProposalCheck.Refusal(data.Length, options.ExpectedTerm, options.Timeout, _link.Settings, options.Session) is { } refusal)
        {
            RaftMeter.Failed(_link, refusal);
            return refusal;
        }

        proposal.Begin(data, options, isCopy);
        proposal.SetTimeout(_clock.Now, options.Timeout, _link.Settings);
        JobRun.Submit(proposal, _link);
        return null;
    }

    /// <summary>On the leader: moves the jobs off members that are about to be removed. Repeat it until it returns true.</summary>
    internal bool TryVacate(params NodeId[] leaving)
    {
        _link.Gate.Node?.Tell(new MembersLeaving(leaving), ActorRefs.NoSender);
        return !_link.Status.Work.Jobs.Holders.Intersect(leaving).Any();
    }

    /// <summary>Gives the jobs of a member half of the time to finish, while they can still write, and then removes it.</summary>
    private async Task<MembershipAnswer> RemoveAfterJobsAsync(MembershipChange.Remove removal, TimeSpan limit)
    {
        TimeSpan began = _clock.Now;
        while (!TryVacate(removal.Id) && _clock.Now - began < limit / 2)
        {
            await Task.Delay(_link.Settings.HeartbeatInterval, CancellationToken.None).ConfigureAwait(false);
        }

        TimeSpan left = limit - (_clock.Now - began);
        return await AskAsync(new PendingMembershipChange(removal), left, CancellationToken.None).ConfigureAwait(false);
    }

#pragma warning disable CS1998
    /// <summary>
    /// Returns the task for a proposal whose token was cancelled before the call. The method is asynchronous so that its task ends as
    /// cancelled, and yet carries the <see cref="ProposalCanceledException"/>.
    /// </summary>
    private static async Task<ProposalAnswer> CancelledTask(CancellationToken cancellationToken) =>
        throw new ProposalCanceledException(isCertainlyNotProposed: true, cancellationToken);
#pragma warning restore CS1998

    /// <summary>
    /// Sends an administrative request, such as a membership change, to the stream's actors with a deadline of <paramref name="limit"/>
    /// from now, and returns its answer. The token only ends the wait.
    /// </summary>
    internal Task<TAnswer> AskAsync<TAnswer>(PendingRequest<TAnswer> request, TimeSpan limit, CancellationToken cancellationToken)
    {
        request.Deadline = _clock.Now + limit;
        _link.Gate.Submit(request);
        return request.Task.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Submits a query or a read barrier to this member, and returns its answer. All local reads share this. A null
    /// <paramref name="timeout"/> means <c>client-timeout</c>.
    /// </summary>
    internal Task<ReadAnswer> ReadAsync(
        ReadOnlyMemory<byte> query, bool isBarrier, ReadConsistency consistency, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        LocalRead read = new(query, isBarrier, consistency, _link.Gate.Clients.UsesConsensusThread) { Cancellation = cancellationToken };
        read.SetTimeout(_clock.Now, timeout, _link.Settings);
        _link.Gate.Submit(read);
        return cancellationToken.CanBeCanceled ? read.Task.WaitAsync(cancellationToken) : read.Task;
    }
}
