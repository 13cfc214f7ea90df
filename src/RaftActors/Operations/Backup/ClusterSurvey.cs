using System.IO.Pipelines;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Finds out which nodes run which streams, and fetches a stream from one of them. It uses only requests that a member's
/// certificate allows.
/// </summary>
/// <param name="system">The actor system that asks.</param>
/// <param name="local">The streams of this node.</param>
/// <param name="self">This node's address.</param>
/// <param name="timeout">How long a node may be silent.</param>
internal sealed class ClusterSurvey(ActorSystem system, RaftStreams local, Address self, TimeSpan timeout)
{
    /// <summary>
    /// The nodes that did not answer or belong to another cluster, and have been logged as left out, so that each is logged once.
    /// </summary>
    private readonly HashSet<NodeId> _silent = [];

    /// <summary>The known addresses of the cluster's nodes, which the next survey asks.</summary>
    private NodeDirectory _directory = new([]);

    /// <summary>The result of the last survey: the replicas of each stream that have answered, the most promising first.</summary>
    private Dictionary<StreamId, SurveyedReplica[]> _replicas = [];

    /// <summary>One replica of each stream that runs on a node that answers.</summary>
    public IEnumerable<SurveyedReplica> Streams => _replicas.Values.Select(replicas => replicas[0]);

    /// <summary>The replicas of a stream that answered the last survey, the most promising first; empty if none did.</summary>
    public SurveyedReplica[] ReplicasOf(StreamId stream) => _replicas.GetValueOrDefault(stream, []);

    /// <summary>Adds these members' addresses to those that a survey asks, after the known ones. True if one of the nodes is new.</summary>
    public bool Learn(IEnumerable<Member> members)
    {
        int known = _directory.Nodes.Count();
        _directory = new([.. _directory.Entries, .. members]);
        return _directory.Nodes.Count() > known;
    }

    /// <summary>
    /// Asks this node, and then all other known nodes at once, which streams they run. A node that does not answer, or belongs to
    /// another cluster, is left out and logged.
    /// </summary>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        AdminChannel admin = new(system);
        SurveyedReplica[] own = await AskSelfAsync(cancellation).ConfigureAwait(false);
        ILookup<NodeId, Address> peers =
            _directory.PeersOf(local.NodeId).Where(_ => self.HasGlobalScope).ToLookup(m => m.Id, m => PeerAddress.Resolve(m.Address, self));
        (SurveyedReplica[] Replicas, string? Problem)[] answers =
            await Task.WhenAll(peers.Select(addresses => AskAsync(admin, addresses.Distinct(), own, cancellation))).ConfigureAwait(false);
        foreach ((NodeId peer, (_, string? problem)) in peers.Select(addresses => addresses.Key).Zip(answers))
        {
            if (problem is not null && _silent.Add(peer))
            {
                BackupLogLines.NodeLeftOut(Logging.GetLogger(system, typeof(RaftBackup)), peer, problem);
            }
        }

        _replicas = own.Concat(answers.SelectMany(a => a.Replicas)).GroupBy(r => r.Stream)
            .ToDictionary(stream => stream.Key, stream => SurveyedReplica.Ranked([.. stream]));
    }

    /// <summary>
    /// Writes a backup of one replica to a pipe: downloaded from its node, or produced here if the replica is on this node.
    /// </summary>
    public Task FetchAsync(SurveyedReplica replica, PipeWriter to, Action<string?>? onCopying, CancellationToken cancellation) =>
        replica.Address is { } node
            ? new BackupDownload(system, node, timeout, onCopying).RunAsync([replica.Stream], to, cancellation)
            : local.Backups.Source([replica.Stream], onCopying).WriteAsync(to, cancellation);

    /// <summary>Lists this node's own replicas, and learns the addresses of their other members.</summary>
    private async Task<SurveyedReplica[]> AskSelfAsync(CancellationToken cancellation)
    {
        IReadOnlyList<StreamStatus> all = await local.ProbeAsync(cancellation).ConfigureAwait(false);
        Learn(NodeDirectory.Of(local, all.SelectMany(s => s.Membership.Members)).Entries);
        return [.. all.Select(s => new SurveyedReplica(MemberReport.Of(s), null))];
    }

    /// <summary>
    /// Asks one other node for its replicas, trying its addresses in turn, and skipping one at which another cluster answers.
    /// </summary>
    /// <returns>The replicas; or none, and the first problem as text.</returns>
    private async Task<(SurveyedReplica[], string?)> AskAsync(
        AdminChannel admin, IEnumerable<Address> addresses, SurveyedReplica[] own, CancellationToken cancellation)
    {
        string? problem = null;
        foreach (Address address in addresses)
        {
            try
            {
                SurveyedReplica[] replicas = await AskAsync(admin, address, cancellation).ConfigureAwait(false);
                if (ClusterIdentities.IsForeign(IdentitiesOf(own), IdentitiesOf(replicas)) is not true)
                {
                    return (replicas, null);
                }

                problem ??= $"{address} belongs to another cluster.";
            }
            catch (NodeUnreachableException e)
            {
                problem ??= e.FullMessage();
            }
        }

        return ([], problem);

        static string[] IdentitiesOf(SurveyedReplica[] replicas) => ClusterIdentities.Of(replicas.Select(r => r.Report));
    }

    /// <summary>Asks the node at an address for the status of all its replicas.</summary>
    private async Task<SurveyedReplica[]> AskAsync(AdminChannel admin, Address node, CancellationToken cancellation)
    {
        IReadOnlyList<string> lines = await admin.ProbeAsync(node.ToString(), node.System, timeout, cancellation).ConfigureAwait(false);
        return [.. lines.Select(line => new SurveyedReplica(OperatorJson.Read<MemberReport>(line), node))];
    }
}
