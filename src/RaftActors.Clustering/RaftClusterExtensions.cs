using Akka.Hosting;
using Akka.Persistence.Hosting;
using Microsoft.Extensions.Configuration;
using RaftActors.Coordination;
using RaftActors.Coordination.Joining;
using RaftActors.Hosting;
using RaftActors.Hosting.Testing;
using RaftActors.Persistence;

namespace RaftActors.Clustering;

/// <summary>Persistent actors on Akka.Cluster, for applications that are set up with Akka.Hosting.</summary>
public static class RaftClusterExtensions
{
    /// <summary>
    /// Makes this actor system a member of an Akka.Cluster that is founded through Raft, and needs no seed nodes. It replaces
    /// <c>WithRaft</c>, <c>WithRaftPersistence</c>, <c>WithRaftLease</c> and <c>WithRaftSplitBrainResolver</c>, and shortens the timeouts
    /// of Akka that leases make needless. The application's own settings stay; call <c>WithClustering</c> too for roles.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="section">
    /// A section with properties of <see cref="RaftNodeOptions"/>. A node that is no voter has an <c>Address</c> instead of a
    /// <c>NodeId</c>.
    /// </param>
    /// <param name="journalBuilder">Adds event adapters and a health check to the journal.</param>
    /// <param name="snapshotBuilder">Adds a health check to the snapshot store.</param>
    /// <param name="persistence">Changes the options of the journal.</param>
    /// <param name="lease">Changes the options of the leases, whose timeout is 11 s here.</param>
    /// <exception cref="RaftConfigurationException">An option is unknown, missing or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftCluster(
        this AkkaConfigurationBuilder builder,
        IConfiguration section,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null,
        Action<RaftPersistenceOptions>? persistence = null,
        Action<RaftLeaseOptions>? lease = null)
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.WithRaftCluster(section.BindRaftOptions, journalBuilder, snapshotBuilder, persistence, lease);
    }

    /// <summary>The same with options in code.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="configure">Sets the voters, and this node's ID and data path, or else its address.</param>
    /// <param name="journalBuilder">Adds event adapters and a health check to the journal.</param>
    /// <param name="snapshotBuilder">Adds a health check to the snapshot store.</param>
    /// <param name="persistence">Changes the options of the journal.</param>
    /// <param name="lease">Changes the options of the leases, whose timeout is 11 s here.</param>
    /// <exception cref="RaftConfigurationException">An option is missing or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftCluster(
        this AkkaConfigurationBuilder builder,
        Action<RaftNodeOptions> configure,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null,
        Action<RaftPersistenceOptions>? persistence = null,
        Action<RaftLeaseOptions>? lease = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        RaftNodeOptions node = new();
        configure(node);
        bool isVoter = node.NodeId != 0 || string.IsNullOrEmpty(node.Address) || TestNode.Current is not null || CopyNode.IsAt(node);
        string[] voters = isVoter ? [] : [.. node.Nodes.Values];
        (isVoter ? NodeSetup.Add(builder, node) : NodeSetup.AddWithoutData(builder, node))
            .WithRaftLease((options => (options.Voters, options.Timeout) = (voters, ClusterTimings.LeaseTimeout)) + lease)
            .WithRaftPersistence((options => options.Voters = voters) + persistence, journalBuilder, snapshotBuilder);
        ClusterTimings.AddTo(builder);
        return ClusterProvider.AddTo(ClusterNode.AddTo(builder, joins: true));
    }
}
