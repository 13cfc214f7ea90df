using System.Collections.Immutable;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

// Who belongs to a stream, and who leads it. Every call works on every node: one that does not lead sends it on to the leader.
public sealed partial class Dcf
{
    private static readonly TimeSpan DefaultWait = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Adds a node to a stream (DCF: <c>dcf_add_member</c>). Start it with <see cref="DcfOptions.Join"/>. A voter first catches up as a passive member.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="nodeId">The new node.</param>
    /// <param name="ip">Where it listens.</param>
    /// <param name="port">The port.</param>
    /// <param name="role">Its role; LEADER means a voter.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<DcfAdminResult> AddMemberAsync(StreamId stream, uint nodeId, string ip, int port, DcfRole role, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default)
    {
        Member member = new(new NodeId(nodeId), KindOf(role), $"{ip}:{port}");
        return ChangeAsync(stream, new MembershipChange.Add(member), waitTimeout, cancellationToken);
    }

    /// <summary>Removes a node from a stream (DCF: <c>dcf_remove_member</c>).</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="nodeId">The node; it may be dead, and it may be the leader.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<DcfAdminResult> RemoveMemberAsync(
        StreamId stream, uint nodeId, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(stream, new MembershipChange.Remove(new NodeId(nodeId)), waitTimeout, cancellationToken);

    /// <summary>
    /// Deletes what this node keeps of a stream: its log and its snapshots, after <see cref="RemoveMemberAsync"/>. The stream is stopped
    /// here, and later starts leave it out, unless they are told to join (<see cref="DcfOptions.Join"/>). The other streams keep running.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="InvalidOperationException">This node still belongs to the stream, as far as it knows, or cannot know because nobody leads.</exception>
    public async Task DeleteStreamDataAsync(StreamId stream, CancellationToken cancellationToken = default)
    {
        if (_streams.ContainsKey(stream))
        {
            DcfRemoval removal = await FindRemovalAsync(stream, cancellationToken).ConfigureAwait(false);
            if (!removal.IsRemoved)
            {
                throw new InvalidOperationException($"The data of stream {stream} is kept: {removal.Reason}.");
            }

            await RaftStreams.Get(System).StopStreamAsync(stream, cancellationToken).ConfigureAwait(false);
            ImmutableInterlocked.Update(ref _streams, (all, gone) => all.Remove(gone), stream);
        }

        // Written down first: a node that crashes in between must not begin again with half of it.
        _metadata = _metadata?.Without(DataPath, NodeId, stream);
        await RaftStreams.Get(System).DeleteDataAsync(stream, NodeId, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>A node may be removed before it hears of it, so the others are asked as well.</summary>
    private async Task<DcfRemoval> FindRemovalAsync(StreamId stream, CancellationToken cancellationToken)
    {
        StreamStatus status = await GetStream(stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        if (status.Membership.Members.Length > 0 && status.Membership.Find(NodeId) is null)
        {
            return new DcfRemoval(true, string.Empty);
        }

        foreach (Member member in status.Membership.Members.Where(m => m.Id != NodeId))
        {
            if (await AskAsync(stream, member, cancellationToken).ConfigureAwait(false) is { IsLeader: true, IsReady: true } answer)
            {
                bool isThere = answer.Membership.All.Contains(NodeId.Value);
                return new DcfRemoval(!isThere, $"node {NodeId} belongs to it; remove it first (RemoveMemberAsync)");
            }
        }

        return new DcfRemoval(false, "no leader is reachable to confirm that this node was removed");
    }

    private readonly record struct DcfRemoval(bool IsRemoved, string Reason);

    /// <summary>
    /// Changes a node's role and election priority in a stream (DCF: <c>dcf_change_member_role</c>, <c>dcf_change_member</c>).
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="nodeId">The node.</param>
    /// <param name="role">Its new role; LEADER means a voter.</param>
    /// <param name="priority">Its new priority; null to keep it.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<DcfAdminResult> ChangeMemberRoleAsync(
        StreamId stream,
        uint nodeId,
        DcfRole role,
        int? priority = null,
        TimeSpan? waitTimeout = null,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(stream, new MembershipChange.ChangeKind(new NodeId(nodeId), KindOf(role), priority), waitTimeout, cancellationToken);

    /// <summary>
    /// Changes a node by JSON (DCF: <c>dcf_change_member</c>): <c>[{"stream_id":1,"node_id":2,"group":3,"priority":5,"role":"PASSIVE"}]</c>, where group, priority and role are kept when they are not there.
    /// </summary>
    /// <param name="change">One element, alone or in an array.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="DcfConfigurationException">Malformed JSON, an unknown key, or a value out of its range.</exception>
    public async Task<DcfAdminResult> ChangeMemberAsync(string change, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default)
    {
        DcfMemberChange wanted = DcfMemberChange.Parse(change);
        StreamStatus status = await GetStream(wanted.Stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        if (status.Membership.Find(wanted.Node) is not { } member)
        {
            return new DcfAdminResult(false, status.Leader, $"Node {wanted.Node} is not in stream {wanted.Stream}.");
        }

        MemberKind kind = wanted.Role is { } role ? KindOf(role) : member.Kind;
        MembershipChange asked = new MembershipChange.ChangeKind(wanted.Node, kind, wanted.Priority, wanted.Group);
        return await ChangeAsync(wanted.Stream, asked, waitTimeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Sets this node's election priority in a stream (DCF: <c>dcf_set_election_priority</c>). The priority is part of the
    /// membership here: all nodes know it, and it survives restarts.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="priority">0 or above; the node with the highest is preferred as leader.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Refused while <c>AUTO_ELC_PRIORITY_EN</c> is 0, as in DCF.</returns>
    public async Task<DcfAdminResult> SetElectionPriorityAsync(
        StreamId stream, int priority, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(priority);
        StreamStatus status = await GetStream(stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        if (OwnParam(DcfParams.AutoPriority) == "0")
        {
            return new DcfAdminResult(
                false,
                status.Leader,
                $"{DcfParams.AutoPriority} is 0: only ChangeMemberAsync and ChangeMemberRoleAsync change priorities.");
        }

        return status.Membership.Find(NodeId) is not { } self
            ? new DcfAdminResult(false, status.Leader, $"Node {NodeId} is not in stream {stream}.")
            : self.Priority == priority
            ? new DcfAdminResult(true, status.Leader, null)
            : await ChangeAsync(stream, new MembershipChange.ChangeKind(NodeId, self.Kind, priority), waitTimeout, cancellationToken)
                .ConfigureAwait(false);
    }

    /// <summary>
    /// Changes the groups that every commit must include (DCF: <c>dcf_set_param("MAJORITY_GROUPS", ...)</c>). Part of the membership here:
    /// one call applies to all nodes.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="groups">The groups; none to require none.</param>
    /// <param name="waitTimeout">How long to wait for the outcome; null for a minute.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<DcfAdminResult> SetMajorityGroupsAsync(StreamId stream, IEnumerable<int> groups, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default)
    {
        StreamStatus status = await GetStream(stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        QuorumRule rule = status.Membership.Quorum with { RequiredGroups = [.. groups] };
        return await ChangeAsync(stream, new MembershipChange.ChangeQuorum(rule), waitTimeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Transfers the leadership of a stream to a node (DCF: <c>dcf_promote_leader</c>). When it does not take over in time, the current
    /// leader resumes serving.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="nodeId">The node that is to lead.</param>
    /// <param name="waitTimeout">How long to wait; null for the maximum election timeout.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<DcfAdminResult> PromoteLeaderAsync(
        StreamId stream, uint nodeId, TimeSpan? waitTimeout = null, CancellationToken cancellationToken = default) =>
        AskAsync(stream, async operations =>
        {
            NodeId target = new(nodeId);
            return await operations.TransferLeadershipAsync(target, waitTimeout, cancellationToken).ConfigureAwait(false) switch
            {
                LeadershipTransferred done =>
                    new(done.Leader == target, done.Leader, done.Leader == target ? null : $"Node {done.Leader} leads now."),
                LeadershipNotTransferred refused => new(false, refused.Leader, refused.Reason),
                var other => Unexpected(other),
            };
        });

    /// <summary>
    /// Makes this node step down as the leader of a stream (DCF: <c>dcf_demote_follower</c>), and asks the most up-to-date voter to take
    /// over. Does nothing when it does not lead.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task DemoteFollowerAsync(StreamId stream, CancellationToken cancellationToken = default) => GetStream(stream).StepDownAsync(cancellationToken);

    /// <summary>
    /// Makes this node start an election in a stream at once (DCF: <c>dcf_timeout_notify</c>). The others refuse while they hear from a
    /// leader.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task TimeoutNotifyAsync(StreamId stream, CancellationToken cancellationToken = default) => GetStream(stream).TriggerElectionAsync(cancellationToken);

    /// <summary>
    /// Pauses replication to a node (DCF: <c>dcf_pause_rep</c>): it gets heartbeats, but no entries. If the other voters are not a quorum,
    /// nothing is committed meanwhile.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="nodeId">The node.</param>
    /// <param name="pauseTime">How long; zero resumes replication at once. At most <c>max-replication-pause</c>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<DcfAdminResult> PauseRepAsync(
        StreamId stream, uint nodeId, TimeSpan pauseTime, CancellationToken cancellationToken = default) =>
        AskAsync(
            stream, async operations =>
                await operations.PauseReplicationAsync(new NodeId(nodeId), pauseTime, cancellationToken).ConfigureAwait(false) switch
        {
            ReplicationPaused => new(true, NodeId.None, null),
            ReplicationNotPaused refused => new(false, refused.Leader, refused.Reason),
            var other => Unexpected(other),
        });

    private Task<DcfAdminResult> ChangeAsync(
        StreamId stream, MembershipChange change, TimeSpan? wait, CancellationToken cancellationToken) =>
        AskAsync(stream, async operations =>
            await operations.ChangeMembershipAsync(change, wait ?? DefaultWait, cancellationToken).ConfigureAwait(false) switch
            {
                MembershipCommitted => new(true, NodeId.None, null),
                MembershipNotChanged refused => new(false, refused.Leader, refused.Reason),
                MembershipOutcomeUnknown unknown => new(false, NodeId.None, unknown.Reason),
                var other => Unexpected(other),
            });

    private async Task<DcfAdminResult> AskAsync(StreamId stream, Func<IStreamOperator, Task<DcfAdminResult>> ask)
    {
        try
        {
            return await ask(new RaftAdmin(System).OperatorOf(GetStream(stream))).ConfigureAwait(false);
        }
        catch (NodeUnreachableException e)
        {
            return new DcfAdminResult(false, NodeId.None, e.Message);
        }
    }

    private static DcfAdminResult Unexpected(object answer) => new(false, NodeId.None, $"Unexpected answer {answer.GetType().Name}.");

    private static MemberKind KindOf(DcfRole role) => role switch
    {
        DcfRole.Logger => MemberKind.LogOnly,
        DcfRole.Passive => MemberKind.Learner,
        _ => MemberKind.Voter,
    };
}
