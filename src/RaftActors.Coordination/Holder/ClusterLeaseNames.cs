using Akka.Actor;

namespace RaftActors.Coordination.Holder;

/// <summary>How Akka.Cluster.Tools and Akka.Cluster.Sharding name their leases.</summary>
internal static class ClusterLeaseNames
{
    public static bool IsSingleton(ActorSystem system, string name) =>
        name.StartsWith($"{system.Name}-singleton-", StringComparison.Ordinal);

    public static bool IsShard(ActorSystem system, string name) => name.StartsWith($"{system.Name}-shard-", StringComparison.Ordinal);

    /// <summary>The leases that its ancestors would hold if they were singleton managers or shards, from the nearest up.</summary>
    public static IEnumerable<string> Above(ActorSystem system, ActorPath actor)
    {
        for (ActorPath? ancestor = actor.Parent; ancestor?.Parent is { } parent; ancestor = parent)
        {
            yield return $"{system.Name}-singleton-{ancestor}";

            // A shard is /system/{guardian}/{type}/{shard}.
            if (ancestor.Elements is ["system", _, _, _])
            {
                yield return $"{system.Name}-shard-{Uri.UnescapeDataString(parent.Name)}-{Uri.UnescapeDataString(ancestor.Name)}";
            }
        }
    }
}
