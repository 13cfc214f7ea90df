namespace RaftActors;

// The same requests with JSON text for answers, for programs that were written against them.
public sealed partial class RaftAdmin
{
    private const string Typed = "Use OperatorAt(...), whose answers have types; OperatorAnswerJson writes them as this text.";

    /// <summary>Adds a member to a stream.</summary>
    /// <param name="nodeAddress">Any node of the stream: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="member">The member.</param>
    /// <param name="timeout">How long to wait for the outcome.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>A JSON object: <c>outcome</c> is done, refused or unknown; the other keys give details.</returns>
    /// <exception cref="NodeUnreachableException">A node did not answer, or does not accept such requests.</exception>
    [Obsolete(Typed)]
    public Task<string> AddMemberAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        Member member,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(member);
        return ChangeAsync(OperatorAt(nodeAddress, systemName, stream, timeout), new MembershipChange.Add(member), cancellationToken);
    }

    /// <summary>Removes a member from a stream.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> RemoveMemberAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        NodeId member,
        TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(OperatorAt(nodeAddress, systemName, stream, timeout), new MembershipChange.Remove(member), cancellationToken);

    /// <summary>Changes the kind and priority of a member.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> ChangeMemberAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        NodeId member,
        MemberKind kind,
        int? priority,
        TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        ChangeMemberAsync(nodeAddress, systemName, stream, member, kind, priority, null, timeout, cancellationToken);

    /// <summary>Changes the kind, priority and group of a member.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> ChangeMemberAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        NodeId member,
        MemberKind kind,
        int? priority,
        int? group,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        MembershipChange change = new MembershipChange.ChangeKind(member, kind, priority, group);
        return ChangeAsync(OperatorAt(nodeAddress, systemName, stream, timeout), change, cancellationToken);
    }

    /// <summary>Changes the quorum rule.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> ChangeQuorumAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        QuorumRule rule,
        TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(OperatorAt(nodeAddress, systemName, stream, timeout), new MembershipChange.ChangeQuorum(rule), cancellationToken);

    /// <summary>Transfers leadership to another member.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public async Task<string> TransferLeadershipAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        NodeId target,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        IStreamOperator node = OperatorAt(nodeAddress, systemName, stream, timeout);
        return OperatorAnswerJson.Write(await node.TransferLeadershipAsync(target, timeout, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Pauses replication to a member for <paramref name="duration"/>. Zero resumes it at once.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public async Task<string> PauseReplicationAsync(
        string nodeAddress,
        string systemName,
        StreamId stream,
        NodeId member,
        TimeSpan duration,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        IStreamOperator node = OperatorAt(nodeAddress, systemName, stream, timeout);
        return OperatorAnswerJson.Write(await node.PauseReplicationAsync(member, duration, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Makes the addressed node refuse writes while it leads.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> EnterReadOnlyModeAsync(
        string nodeAddress, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        DoneAsync(OperatorAt(nodeAddress, systemName, stream, timeout).EnterReadOnlyModeAsync(cancellationToken));

    /// <summary>Ends the read-only mode of the addressed node.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> LeaveReadOnlyModeAsync(
        string nodeAddress, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        DoneAsync(OperatorAt(nodeAddress, systemName, stream, timeout).LeaveReadOnlyModeAsync(cancellationToken));

    /// <summary>Makes the addressed node step down.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> StepDownAsync(
        string nodeAddress, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        DoneAsync(OperatorAt(nodeAddress, systemName, stream, timeout).StepDownAsync(cancellationToken));

    /// <summary>Makes the addressed node start an election.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public Task<string> TriggerElectionAsync(
        string nodeAddress, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        DoneAsync(OperatorAt(nodeAddress, systemName, stream, timeout).TriggerElectionAsync(cancellationToken));

    /// <summary>Makes the addressed node take a snapshot.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    [Obsolete(Typed)]
    public async Task<string> TakeSnapshotAsync(
        string nodeAddress, string systemName, StreamId stream, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        IStreamOperator node = OperatorAt(nodeAddress, systemName, stream, timeout);
        return OperatorAnswerJson.Write(await node.TakeSnapshotAsync(cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Forces a recovery on the most up-to-date survivor. Acknowledged writes may be lost permanently.</summary>
    /// <returns>A JSON object: <c>outcome</c> is done, refused or unknown; the other keys give details.</returns>
    /// <inheritdoc cref="RecoverAsync"/>
    [Obsolete("Use RecoverAsync, whose answer has a type; OperatorAnswerJson writes it as this text.")]
    public async Task<string> ForceRecoveryAsync(
        IReadOnlyDictionary<NodeId, string> survivors,
        string systemName,
        StreamId stream,
        TimeSpan timeout,
        NodeId? on = null,
        bool acceptShorterLog = false,
        CancellationToken cancellationToken = default) =>
        OperatorAnswerJson.Write(
            await RecoverAsync(survivors, systemName, stream, timeout, on, acceptShorterLog, cancellationToken).ConfigureAwait(false));

    private static async Task<string> ChangeAsync(IStreamOperator node, MembershipChange change, CancellationToken cancellationToken) =>
        OperatorAnswerJson.Write(await node.ChangeMembershipAsync(change, null, cancellationToken).ConfigureAwait(false));

    private static async Task<string> DoneAsync(Task task)
    {
        await task.ConfigureAwait(false);
        return OperatorAnswerJson.Done;
    }
}
