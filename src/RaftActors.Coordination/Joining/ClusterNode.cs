using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination.Downing;
using RaftActors.Coordination.Readiness;
using RaftActors.Hosting.Starting;
using RaftActors.Hosting.Testing;

namespace RaftActors.Coordination.Joining;

/// <summary>Starts all that looks after this node's place in its Akka.Cluster, and holds what those parts share. Thread-safe.</summary>
internal sealed class ClusterNode : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly bool _joins;
    private volatile Standing? _standing;
    private volatile ClusterReadiness? _readiness;
    private volatile bool _hasRecovered;

    private ClusterNode(ExtendedActorSystem system)
    {
        (_system, _joins) = (system, system.Settings.Setup.Get<Choice>() is { HasValue: true, Value.Joins: true });
        DowningProvider? provider = DowningProvider.Of(system);
        Actors = new ClusterActors(system, needsLeases: provider is not null && (_joins || provider.HasVotersInside));
    }

    public ClusterActors Actors { get; }

    /// <summary>The streams of the leases and the journal have started on this node, if it has them.</summary>
    public bool HasRecovered => _hasRecovered;

    /// <summary>Written by the <see cref="MembershipActor"/>; null if there is none.</summary>
    public Standing? Standing
    {
        get => _standing;
        set => _standing = value;
    }

    /// <summary>
    /// Whether singletons and shards may take leases. The shard coordinator of a stray cluster would record that the regions of the real
    /// one have ended, although their shards still run.
    /// </summary>
    public static bool MayLease(ActorSystem system) =>
        !system.TryGetExtension(out ClusterNode node) || node.Standing is not { IsConfirmed: false };

    /// <param name="builder">The actor system's builder.</param>
    /// <param name="joins">Whether the node joins or founds the cluster by itself, unless the application has its own way.</param>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder, bool joins)
    {
        if (builder.Setups.OfType<Choice>().FirstOrDefault() is { } earlier)
        {
            earlier.Joins |= joins;
            return builder;
        }

        DowningProvider.Choose(builder);
        return builder.AddSetup(new Choice { Joins = joins })
            .AddHocon(CoordinatorExit.Hocon, HoconAddMode.Append)
            .WithActors((system, _) => AkkaStart.RunStepAsync(Of(system).Start))
            .WithHealthCheck(ClusterReadiness.Name, (system, _, token) => CheckAsync(system, token), tags: ["raft", "ready"])
            .AddSetup(new StartCondition(
                async (system, token) => (await CheckAsync(system, token).ConfigureAwait(false)).Status != HealthStatus.Unhealthy))
            .AddStartup((system, _) => AkkaStart.RunStepAsync(Of(system).FinishStart));
    }

    private static ClusterNode Of(ActorSystem system) => system.WithExtension<ClusterNode, Provider>();

    private static Task<HealthCheckResult> CheckAsync(ActorSystem system, CancellationToken cancellation) =>
        Of(system)._readiness?.CheckAsync(cancellation) ?? ClusterReadiness.Unchecked;

    private void Start()
    {
        DowningProvider? provider = DowningProvider.Of(_system);

        // A copy founds no Akka.Cluster, so its singletons and shards never start.
        if (!_system.Settings.HasCluster || (provider is null && !_joins) || RaftLocks.IsInCopy(_system))
        {
            return;
        }

        (Cluster cluster, RaftLocks locks) = (Cluster.Get(_system), RaftLocks.Get(_system));
        locks.CheckVoters();
        VoterWatch voters = new(_system, locks);

        // A node that is no voter may know the voters by other names than they announce.
        IEnumerable<Address> announced = locks.Settings.Voters.Count > 0 ? [] : voters.Configured.Addresses;
        SeedCheck.Check(cluster.Settings.SeedNodes, cluster.SelfAddress, announced);
        provider?.Start(locks, voters);
        HostExit.AddTo(_system);
        CoordinatorExit.AddTo(_system, Actors);
        _system.SystemActorOf(Props.Create<WatchRepairActor>(), WatchRepairActor.Name);

        bool joins = _joins && cluster.Settings.SeedNodes.IsEmpty && !TestNode.IsIn(_system) && !UsesBootstrap();
        Predecessor? predecessor = Predecessor.Of(_system, locks);
        Standing = new Standing(IsConfirmed: false, "it is starting");
        _readiness = new ClusterReadiness(cluster, this, locks.Settings.Timings.Timeout);
        _system.SystemActorOf(
            Props.Create(() => new MembershipActor(this, locks, voters, predecessor, joins)).WithDispatcher(cluster.Settings.UseDispatcher),
            MembershipActor.Name);
    }

    private void FinishStart()
    {
        _hasRecovered = true;
        Actors.Check();
        if (Actors.Refusal is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Only the application's own HOCON counts: Akka.Management injects the bootstrap's defaults even if it is not used.</summary>
    private bool UsesBootstrap() => _system.Settings.Setup.Get<BootstrapSetup>().Value.Config.GetOrElse(Config.Empty) is var own
        && (own.HasPath("akka.management.cluster.bootstrap")
            || own.GetStringList("akka.extensions", []).Any(name => name.Contains(".ClusterBootstrap", StringComparison.Ordinal)));

    private sealed class Choice : Setup
    {
        public bool Joins { get; set; }
    }

    private sealed class Provider : ExtensionIdProvider<ClusterNode>
    {
        public override ClusterNode CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
