using Akka.Hosting;
using Examples.Shared;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using ShardedKv.Clients;
using ShardedKv.Placement;
using ShardedKv.Shards;

namespace ShardedKv;

/// <summary>
/// One server: a member of the stream <c>placement</c>, which maps slots to shards, and of the catalog <c>shards</c>, which maps shards to
/// servers. Settings: <c>Raft</c> as everywhere, <c>Clients</c> (host:port for Redis clients), <c>Join</c> (an address of a server that is
/// there already).
/// </summary>
internal static class ShardServer
{
    public const string PlacementStream = "placement";
    public const string Catalog = "shards";

    public static Task<int> RunAsync(string[] args) => ExampleNode.RunAsync(
        "sharded-kv",
        args,
        (akka, settings) => akka.WithRaftStream<PlacementMachine>(PlacementStream, o => o.Join = settings["Join"] is not null),
        (services, settings) => services
            .AddRaftStream<PlacementCommand, bool>(PlacementStream)
            .AddRaftCatalog<ShardStore, ShardCommand>(Catalog, options =>
            {
                options.FirstId = ShardStreams.FirstId;
                options.Join = settings["Join"] is not null;
            })
            .AddRaftLeaderService<ShardLeader>(Catalog)
            .AddSingleton<PlacementView>()
            .AddSingleton<ShardStreams>()
            .AddSingleton<RedisCommands>()
            .AddHostedService<ShardController>()
            .AddHostedService<RedisServer>());
}
