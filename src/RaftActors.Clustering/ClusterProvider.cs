using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.DistributedData;
using Akka.Hosting;

namespace RaftActors.Clustering;

/// <summary>
/// Switches Akka.Cluster on, with the serializers of its tools. <c>WithClustering</c> would append all their defaults, which then hide the
/// HOCON that the application appends later.
/// </summary>
internal static class ClusterProvider
{
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder)
    {
        Config tools = ClusterSharding.DefaultConfig().WithFallback(ClusterSingleton.DefaultConfig())
            .WithFallback(DistributedPubSub.DefaultConfig()).WithFallback(ClusterClientReceptionist.DefaultConfig())
            .WithFallback(DistributedData.DefaultConfig());
        builder.AddHocon(tools.GetValue("akka.actor").AtKey("actor").Root.AtKey("akka"), HoconAddMode.Append);
        return builder.ActorRefProvider is { HasValue: true, Value: ProviderSelection.Custom }
            ? builder
            : builder.WithActorRefProvider(ProviderSelection.Cluster.Instance);
    }
}
