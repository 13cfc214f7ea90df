using System.Globalization;
using RaftActors.Hosting;
using ShardedKv.Placement;

namespace ShardedKv.Shards;

/// <summary>The shards' streams. The catalog decides which servers hold each, and routes to them from any server.</summary>
internal sealed class ShardStreams(RaftCatalog<ShardCommand> catalog)
{
    /// <summary>Releases up to 0.2.0 stored shard N as stream 1,000,000 + N. Creating the shards in order gives them these ids.</summary>
    public const uint FirstId = 1_000_001;

    public Task CreateAsync(Shard shard, CancellationToken stop) =>
        catalog.CreateAsync(NameOf(shard), shard.Members.Select(server => new NodeId(server)), stop);

    /// <summary>Null until it has been created.</summary>
    public CatalogStream<ShardCommand>? Find(Shard shard) =>
        catalog.TryGet(NameOf(shard), out CatalogStream<ShardCommand>? stream) ? stream : null;

    /// <summary>The servers that hold a shard, its leader first.</summary>
    public Server[] ServersOf(PlacementMap map, Shard shard) =>
        [.. (Find(shard)?.Nodes ?? []).Select(node => map.Find(node.Value)).OfType<Server>().OrderBy(s => s.Id != shard.Leader)];

    private static string NameOf(Shard shard) => shard.Id.ToString(CultureInfo.InvariantCulture);
}
