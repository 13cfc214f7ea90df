using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Joining;
using RaftActors.Coordination.Table;
using RaftActors.Hosting;
using RaftActors.Hosting.Testing;

namespace RaftActors.Coordination;

/// <summary>Leases and locks for applications that are set up with Akka.Hosting.</summary>
public static class RaftLeaseExtensions
{
    // Akka copies the last section from its own defaults of the second, so it does not follow what is set there.
    internal static readonly string[] GuardedSections =
        ["akka.cluster.singleton", "akka.cluster.sharding", "akka.cluster.sharded-daemon-process.sharding"];

    /// <summary>
    /// Guards cluster singletons, shards and sharded daemon processes with a <see cref="RaftLease"/>, and enables <see cref="RaftLocks"/>.
    /// Without <see cref="RaftLeaseOptions.Voters"/>, it also starts the stream <c>raft-locks</c> on this node, which needs
    /// <c>WithRaft</c>.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="configure">Changes the options; null for the defaults.</param>
    /// <exception cref="RaftConfigurationException">An option is invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftLease(this AkkaConfigurationBuilder builder, Action<RaftLeaseOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        RaftLeaseOptions options = new();
        configure?.Invoke(options);
        if (options.Voters.Count == 0 && DeclaredStreams.Has(builder, LockStateMachine.StreamName))
        {
            throw new RaftConfigurationException(
                nameof(WithRaftLease), null, "is called twice. WithRaftCluster includes it, and takes its options as the argument 'lease'");
        }

        builder.AddHocon(options.ToConfig(), HoconAddMode.Append);
        if (options.GuardSingletonsAndShards)
        {
            foreach (string section in GuardedSections)
            {
                // In front, because WithClustering may already have added Akka's defaults.
                builder.AddHocon($"{section}.use-lease = \"{CoordinationSettings.Path}\"", HoconAddMode.Prepend);
            }
        }

        builder.WithRaftRemoting(options.Tls, options.Secret).WithActors((system, _) => RaftLocks.Get(system).CheckVoters());
        return options.Voters.Count == 0 || TestNode.Current is not null
            ? builder.WithRaftStream<LockStateMachine>(LockStateMachine.StreamName, stream => stream.StopsLast = true)
            : builder;
    }

    /// <summary>The same with options from the application's configuration, such as the section <c>Lease</c> of appsettings.json.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="section">A section with properties of <see cref="RaftLeaseOptions"/>.</param>
    /// <exception cref="RaftConfigurationException">An option is unknown or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftLease(this AkkaConfigurationBuilder builder, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.WithRaftLease(section.BindRaftOptions);
    }

    /// <summary>
    /// Gives Akka.Cluster a split brain resolver that never downs the majority of the voters. Call it on every node, together with
    /// <c>WithRaftLease</c>. It waits for Akka's <c>stable-after</c>. While no voter is a member of the cluster, Akka's resolver decides.
    /// It also ends a second cluster, refuses singletons and shards without a lease, and adds the readiness check "raft-cluster".
    /// A resolver or strategy that the application chooses itself takes precedence.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    public static AkkaConfigurationBuilder WithRaftSplitBrainResolver(this AkkaConfigurationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return ClusterNode.AddTo(builder, joins: false);
    }

    /// <summary>Lets constructors and endpoints ask for <see cref="RaftLocks"/>.</summary>
    /// <param name="services">The application's services.</param>
    public static IServiceCollection AddRaftLocks(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(provider => RaftLocks.Get(provider.GetRequiredService<ActorSystem>()));
        return services;
    }
}
