using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Persistence.Client;

namespace RaftActors.Persistence;

/// <summary>Akka.Persistence without a database, for applications that are set up with Akka.Hosting.</summary>
public static class RaftPersistenceHostingExtensions
{
    /// <summary>
    /// Stores the events and snapshots of persistent actors in a replicated stream, and enables <see cref="RaftReadJournal"/>. Without
    /// <see cref="RaftPersistenceOptions.Voters"/>, this node is a voter of that stream, which needs <c>WithRaft</c>. With them,
    /// the readiness check "raft-journal" fails while they do not answer. Unless you set them, sharding's <c>waiting-for-state-timeout</c>
    /// and <c>updating-state-timeout</c> become 10 s, to outlast an election, and its <c>journal-plugin-id</c> gives shards a queue of
    /// recoveries apart from their entities.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="configure">Changes the options; null for the defaults.</param>
    /// <param name="journalBuilder">Adds event adapters and a health check to the journal.</param>
    /// <param name="snapshotBuilder">Adds a health check to the snapshot store.</param>
    /// <exception cref="RaftConfigurationException">An option is invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftPersistence(
        this AkkaConfigurationBuilder builder,
        Action<RaftPersistenceOptions>? configure = null,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        RaftPersistenceOptions options = new();
        configure?.Invoke(options);
        if (options.IsDefaultPlugin)
        {
            options.CheckReplaces(builder.Configuration.GetOrElse(Config.Empty));
            builder.AddHocon($"{RaftPersistence.DefaultJournalKey} = {RaftPersistence.JournalPluginId}", HoconAddMode.Prepend)
                .AddHocon($"{RaftPersistence.DefaultSnapshotStoreKey} = {RaftPersistence.SnapshotStorePluginId}", HoconAddMode.Prepend);
        }

        if (journalBuilder is not null)
        {
            builder.WithJournal(new RaftJournalOptions(isDefaultPlugin: false), journalBuilder);
        }

        if (snapshotBuilder is not null)
        {
            builder.WithSnapshot(new RaftSnapshotOptions(isDefaultPlugin: false), snapshotBuilder);
        }

        // On every node, because HOCON can name the voters too.
        builder.WithHealthCheck(
            JournalReadiness.Name, (system, _, token) => RaftPersistence.Get(system).Readiness.CheckAsync(token), tags: ["raft", "ready"]);
        ShardingTimeouts.Raise(builder);
        ShardingJournal.Choose(builder);
        return builder
            .AddSetup(new HostedStart())
            .AddHocon(options.ToConfig().WithFallback(RaftPersistence.DefaultConfig()), HoconAddMode.Append)
            .WithRaftRemoting(options.Tls, options.Secret)
            .WithActors((system, _) => options.CheckInForce(system))
            .WithActors((system, _) => RaftPersistence.Get(system))
            .AddStartup((system, _) => HostedStart.Release(system))
            .AddStartup((system, _) => RaftPersistence.Get(system).Started.WaitAsync(Stopping(system)));
    }

    /// <summary>The same with options from the application's configuration, such as the section <c>Persistence</c>.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="section">A section with properties of <see cref="RaftPersistenceOptions"/>.</param>
    /// <param name="journalBuilder">Adds event adapters and a health check to the journal.</param>
    /// <param name="snapshotBuilder">Adds a health check to the snapshot store.</param>
    /// <exception cref="RaftConfigurationException">An option is unknown or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaftPersistence(
        this AkkaConfigurationBuilder builder,
        IConfiguration section,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null)
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.WithRaftPersistence(section.BindRaftOptions, journalBuilder, snapshotBuilder);
    }

    private static CancellationToken Stopping(ActorSystem system) =>
        DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;
}
