using Akka.Actor;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Requests;

namespace RaftActors;

/// <summary>Sends administrative requests to the nodes of a cluster, over Akka.Remote. Thread-safe.</summary>
/// <remarks>
/// In an actor system with RaftActors' transport adapter, the system name <c>*</c> stands for that of the first node that answers.
/// </remarks>
public sealed class RaftAdmin
{
    private static readonly TimeSpan BackupTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Creates an administration client.</summary>
    /// <param name="system">Any ActorSystem with Akka.Remote; it needs no streams.</param>
    public RaftAdmin(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        Channel = new AdminChannel(system);
        SystemDefaults.AddTo(system);
    }

    internal AdminChannel Channel { get; }

    /// <summary>
    /// Operates a stream through any of its nodes. Requests that only the leader can serve go to the leader, if that node knows it; the
    /// node serves all others itself.
    /// </summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="timeout">How long to wait for an answer in calls without a timeout of their own; null for the default.</param>
    /// <returns>
    /// Its calls throw <see cref="NodeUnreachableException"/> if the node does not answer in time or does not accept such requests, or if
    /// the node or the connection is lost before the answer arrives. Without an answer, the outcome is unknown.
    /// </returns>
    public IStreamOperator OperatorAt(string nodeAddress, string systemName, StreamId stream, TimeSpan? timeout = null) =>
        new RemoteStreamOperator(Channel, nodeAddress, systemName, stream, timeout);

    /// <summary>Operates a stream through its member on this node. Requests that only the leader can serve go to the leader.</summary>
    /// <param name="member">The member.</param>
    /// <returns>Its calls throw <see cref="NodeUnreachableException"/> when the leader does not answer.</returns>
    public IStreamOperator OperatorOf(RaftStream member)
    {
        ArgumentNullException.ThrowIfNull(member);
        return new LeaderOrMemberOperator(this, member);
    }

    /// <summary>One JSON object per stream of a node, see <see cref="StreamStatusJson"/>.</summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="timeout">How long to wait for an answer. A node with many streams answers in several pages.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer in time, or refused.</exception>
    public Task<IReadOnlyList<string>> GetStatusAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        Channel.GetStatusAsync(nodeAddress, systemName, timeout, cancellationToken);

    /// <summary>Makes any node of the cluster run <see cref="RaftStreams.FinalizeDeploymentAsync"/>.</summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="timeout">How long that node waits for others that are silent or catching up.</param>
    /// <param name="cancellationToken">Stops waiting, not the attempt.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer in time, or refused.</exception>
    public async Task<RepairAnswer> FinalizeDeploymentAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        string verb = $"{AdminVerbs.FinalizeDeployment} within {MembershipWords.Milliseconds(timeout)}";
        return (await Channel.AskAsync(nodeAddress, systemName, verb, timeout, cancellationToken).ConfigureAwait(false)).AsRepair();
    }

    /// <summary>Asks the survivors of a stream how up to date their logs are. Changes nothing.</summary>
    /// <inheritdoc cref="RecoverAsync" path="/param"/>
    /// <exception cref="NodeUnreachableException">The survivors belong to different clusters.</exception>
    public async Task<RecoveryPlan> PlanRecoveryAsync(
        IReadOnlyDictionary<NodeId, string> survivors,
        string systemName,
        StreamId stream,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(survivors);
        MemberReport?[] answers = await Task.WhenAll(
            survivors.Select(s => Channel.FindMemberAsync(s.Value, systemName, stream, s.Key, timeout, cancellationToken)))
            .ConfigureAwait(false);
        ClusterIdentities.EnsureOneHistory(survivors.Select(s => s.Value).Zip(answers));
        return RecoveryPlanner.Plan(stream, [.. survivors.Keys.Order()], answers.OfType<MemberReport>());
    }

    /// <summary>
    /// Forces a recovery on the most up-to-date survivor; see <see cref="RaftStream.ForceRecoveryAsync"/>. Acknowledged writes may be lost
    /// permanently. All survivors are asked first. One that does not answer is included anyway, and is stopped if it returns with more of
    /// the log.
    /// </summary>
    /// <param name="survivors">Every member that is to remain in the stream, with its address.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="timeout">How long to wait for each answer.</param>
    /// <param name="on">The survivor to force it on; null for the most up-to-date one that answers.</param>
    /// <param name="acceptShorterLog">True to proceed although another survivor has a more up-to-date log or a higher commit index.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="NodeUnreachableException">Nobody answered, the node refused, or the survivors are of two clusters.</exception>
    public async Task<RecoveryAnswer> RecoverAsync(
        IReadOnlyDictionary<NodeId, string> survivors,
        string systemName,
        StreamId stream,
        TimeSpan timeout,
        NodeId? on = null,
        bool acceptShorterLog = false,
        CancellationToken cancellationToken = default)
    {
        RecoveryPlan plan = await PlanRecoveryAsync(survivors, systemName, stream, timeout, cancellationToken).ConfigureAwait(false);
        NodeId target = on ?? plan.Furthest;
        if (!survivors.TryGetValue(target, out string? address))
        {
            throw new NodeUnreachableException(
                "No voter among the survivors answered and can serve: there is no member to force the recovery on.");
        }

        SurvivorReport[] others = [.. plan.Reports.Where(r => r.Id != target)];
        string how = acceptShorterLog ? "shorter" : "strict";
        string verb = $"{AdminVerbs.Recover} {stream} {RecoveryWords.Write(plan.Survivors)} {RecoveryWords.Write(others)} {how}";

        // The members may have moved since the log named their addresses: they are where they answered.
        verb = $"{verb} {RecoveryWords.Write(survivors)}";
        string line = await Channel.AskOnceAsync(
            address, systemName, $"{verb} {AdminVerbs.LossAccepted}", timeout, cancellationToken).ConfigureAwait(false);
        return OperatorAnswer.Read(line).AsRecovery();
    }

    /// <summary>
    /// Backs up a running cluster through any of its nodes, to a file on this host. The file holds every write that was acknowledged
    /// before the call. <see cref="RaftBackup"/> verifies and restores it.
    /// </summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="path">The file, as for <see cref="RaftBackup.WriteAsync"/>.</param>
    /// <param name="streams">Streams that the node runs; null for all streams of the cluster, wherever they run.</param>
    /// <param name="timeout">How long the node may be silent; null for 30 seconds. The backup as a whole may take any time.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Cancels the backup and deletes what was written.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer, or does not allow backups.</exception>
    /// <exception cref="BackupException">As for <see cref="RaftBackup.WriteAsync"/>.</exception>
    public Task<IReadOnlyList<StreamBackup>> BackupAsync(
        string nodeAddress,
        string systemName,
        string path,
        IEnumerable<StreamId>? streams = null,
        TimeSpan? timeout = null,
        IProgress<BackupProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(nodeAddress);
        ArgumentException.ThrowIfNullOrEmpty(path);
        var download = BackupDownload.From(Channel, nodeAddress, systemName, streams?.ToArray(), timeout ?? BackupTimeout, onCopying: null);
        return BackupFile.SaveAsync(path, download, progress, cancellationToken);
    }
}
