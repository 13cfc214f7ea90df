using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Hosting;

namespace Wallets;

/// <summary>What wallets.py needs to know about a node.</summary>
internal static class ClusterView
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public static void Map(WebApplication app)
    {
        app.MapGet("/owners", OneOwnerForEachShard);
        app.MapGet("/members", (ActorSystem system) => HealthyHostsOldestFirst(Cluster.Get(system).State));
        app.MapGet("/shards", (ActorSystem system, IRequiredActor<Wallet> region) => ShardsAsync(system, region.ActorRef));
    }

    private static IEnumerable<string> OneOwnerForEachShard(int shards)
    {
        HashCodeMessageExtractor extractor = HashCodeMessageExtractor.Create(shards, _ => null);
        return Enumerable.Range(0, int.MaxValue).Select(n => $"owner{n}").DistinctBy(owner => extractor.ShardId(owner, null)).Take(shards);
    }

    private static IEnumerable<string?> HealthyHostsOldestFirst(ClusterEvent.CurrentClusterState state) => state.Members
        .Where(member => member.Status == MemberStatus.Up && !state.Unreachable.Contains(member))
        .Order(Member.AgeOrdering)
        .Select(member => member.Address.Host);

    /// <summary>The shards on this node, each with its actor's UID, which changes when the shard is started again anywhere.</summary>
    private static async Task<IEnumerable<string>> ShardsAsync(ActorSystem system, IActorRef region)
    {
        CurrentShardRegionState state = await region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Timeout);
        IActorRef[] shards =
            await Task.WhenAll(state.Shards.Select(shard => system.ActorSelection(region.Path / shard.ShardId).ResolveOne(Timeout)));
        return shards.Select(shard => $"{shard.Path.Name}#{shard.Path.Uid}");
    }
}
