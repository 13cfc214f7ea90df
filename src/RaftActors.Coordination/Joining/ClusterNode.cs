using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Hosting;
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

    private ClusterNode(ExtendedActorSystem system)
    {
        (_system, _joins) = (system, system.Settings.Setup.Get<Choice>() is { HasValue: true, Value.Joins: true });
        DowningProvider? provider = DowningProvider.Of(system);
        Actors = new ClusterActors(system, needsLeases: provider is not null && (_joins || provider.HasVotersInside));
        system.ActorPipelineResolver.Register(Actors);
    }

    public ClusterActors Actors { get; }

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
            .WithExtension<Provider>()
            .WithHealthCheck(
                ClusterReadiness.Name,
                (system, _, token) => Of(system)._readiness?.CheckAsync(token) ?? ClusterReadiness.Unchecked,
                tags: ["raft", "ready"])
            .WithActors((system, _) => AkkaStart.RunStepAsync(Of(system).Start))
            .AddStartup((system, _) => AkkaStart.RunStepAsync(
                () => Of(system).Actors.Refusal is { } refusal ? Task.FromException(refusal) : Task.CompletedTask));
    }

    private static ClusterNode Of(ActorSystem system) => system.WithExtension<ClusterNode, Provider>();

    private void Start()
    {
        DowningProvider? provider = DowningProvider.Of(_system);
        if (!_system.Settings.HasCluster || (provider is null && !_joins))
        {
            return;
        }

        (Cluster cluster, RaftLocks locks) = (Cluster.Get(_system), RaftLocks.Get(_system));
        locks.CheckVoters();
        VoterWatch voters = new(_system, locks);
        SeedCheck.Check(cluster.Settings.SeedNodes, cluster.SelfAddress, locks.Settings.Voters.Count > 0 ? [] : voters.Configured.Addresses);
        provider?.Start(locks, voters);

        bool joins = _joins && cluster.Settings.SeedNodes.IsEmpty && !TestNode.IsIn(_system)
            && !_system.Settings.Config.HasPath("akka.management.cluster.bootstrap");
        Standing = new Standing(IsConfirmed: false, "it is starting");
        _readiness = new ClusterReadiness(cluster, this, locks.Settings.Timings.Timeout);
        _system.SystemActorOf(
            Props.Create(() => new MembershipActor(this, locks, voters, joins)).WithDispatcher(cluster.Settings.UseDispatcher),
            MembershipActor.Name);
    }

    private sealed class Choice : Setup
    {
        public bool Joins { get; set; }
    }

    private sealed class Provider : ExtensionIdProvider<ClusterNode>
    {
        public override ClusterNode CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
