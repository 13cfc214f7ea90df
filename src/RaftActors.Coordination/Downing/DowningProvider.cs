using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Configuration;
using Akka.Hosting;
using RaftActors.Coordination.Holder;

namespace RaftActors.Coordination.Downing;

/// <summary>Named in <c>akka.cluster.downing-provider-class</c> by <c>WithRaftSplitBrainResolver</c>; Akka.Cluster creates it.</summary>
internal sealed class DowningProvider(ActorSystem system, Cluster cluster) : IDowningProvider
{
    private const string Setting = "akka.cluster.downing-provider-class";

    private readonly SplitBrainResolverProvider _akka = new(system, cluster);

    // No resolver can down voters of another actor system, and none of them could decide for this cluster.
    private readonly string? _outsider = system.Settings.Config.GetStringList($"{CoordinationSettings.Path}.voters", []).FirstOrDefault(
        voter => voter.Contains("://", StringComparison.Ordinal) && !voter.Contains($"://{system.Name}@", StringComparison.Ordinal));

    /// <summary>The voters have the name of this actor system, and so can be members of its cluster.</summary>
    public bool HasVotersInside => _outsider is null;

    public TimeSpan DownRemovalMargin => _akka.DownRemovalMargin;

    /// <summary>Our resolver is not started from here, because only under a path of RaftActors do its messages pass a quarantine.</summary>
    public Props? DowningActorProps => HasVotersInside ? null : _akka.DowningActorProps;

    /// <summary>Makes this the provider, unless the application names another or one of Akka's strategies, earlier or later.</summary>
    public static void Choose(AkkaConfigurationBuilder builder) =>
        new LateDefault(builder, Setting, akkaDefault: null, static config =>
        {
            Type provider = LateDefault.OfApplication(config, "akka.cluster.split-brain-resolver.active-strategy") is not null
                ? typeof(SplitBrainResolverProvider)
                : typeof(DowningProvider);
            return $"{provider.FullName}, {provider.Assembly.GetName().Name}";
        }).Add();

    public static bool IsChosen(Config config) =>
        config.GetString(Setting, "").StartsWith(typeof(DowningProvider).FullName!, StringComparison.Ordinal);

    /// <summary>Null without a cluster, or if the application has chosen another provider.</summary>
    public static DowningProvider? Of(ActorSystem system) =>
        system.Settings.HasCluster ? Cluster.Get(system).DowningProvider as DowningProvider : null;

    /// <summary>Starts the resolver.</summary>
    /// <exception cref="RaftConfigurationException">The leases are missing, or have other voters than this cluster's.</exception>
    public void Start(RaftLocks locks, VoterWatch voters)
    {
        if (HasVotersInside)
        {
            CheckGuards(system);
            TimeSpan stableAfter = system.Settings.Config.GetTimeSpan("akka.cluster.split-brain-resolver.stable-after");
            Props ofAkka = _akka.DowningActorProps.WithDispatcher(cluster.Settings.UseDispatcher);
            cluster.System.SystemActorOf(Props.Create(() => new ResolverActor(locks, voters, stableAfter, ofAkka)), ResolverActor.Name);
        }
        else if (system.Settings.Config.GetInt("raft-actors.node-id", 0) != 0)
        {
            throw new RaftConfigurationException(
                nameof(RaftLeaseOptions.Voters),
                _outsider,
                "must be empty on a node of WithRaft: WithRaftSplitBrainResolver protects the voters of the leases");
        }
    }

    private static void CheckGuards(ActorSystem system)
    {
        foreach (string setting in RaftLeaseExtensions.GuardedSections.Select(section => $"{section}.use-lease"))
        {
            if (string.IsNullOrEmpty(system.Settings.Config.GetString(setting, null)))
            {
                throw new RaftConfigurationException(
                    setting,
                    null,
                    "must be set, as GuardSingletonsAndShards does: with WithRaftSplitBrainResolver, only their leases stop the "
                    + "singletons and shards of a node that is cut off");
            }
        }
    }
}
