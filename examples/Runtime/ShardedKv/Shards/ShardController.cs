using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting;
using ShardedKv.Placement;

namespace ShardedKv.Shards;

/// <summary>
/// Makes this server known, and creates a stream for each shard of the map. Every step may be repeated, so it does not matter who dies
/// in the middle.
/// </summary>
internal sealed partial class ShardController(
    ActorSystem system,
    PlacementView view,
    ShardStreams shards,
    IConfiguration configuration,
    ILogger<ShardController> log) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    private readonly NodeId _me = RaftStreams.Get(system).NodeId;

    private RaftStream<PlacementCommand, bool> Placement => system.GetRaftStream<PlacementCommand, bool>(ShardServer.PlacementStream);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            PlacementMap map = view.Map;
            try
            {
                await JoinAsync(map, stoppingToken);
                await CreateShardsAsync(map, stoppingToken);
            }
            catch (Exception e) when (!stoppingToken.IsCancellationRequested)
            {
                LogRetry(e.Message);
            }

            await view.WaitAsync(map, Interval, stoppingToken);
        }
    }

    /// <summary>A later server follows the map and the catalog without a vote: three servers decide for any number.</summary>
    private async Task JoinAsync(PlacementMap map, CancellationToken stop)
    {
        Server own = new(_me.Value, configuration[$"Raft:Nodes:{_me}"]!, configuration["Clients"]!);
        bool isLearner = (await Placement.Stream.GetStatusAsync(stop)).Membership.Learners.Contains(_me);
        if ((configuration["Join"] ?? (isLearner ? map.Servers.FirstOrDefault(s => s.Id != own.Id)?.Peers : null)) is { } seed)
        {
            foreach (RaftStream stream in (RaftStream[])[Placement.Stream, system.GetRaftStream(ShardServer.Catalog)])
            {
                // A server that was drained has a log, and stays out.
                if ((await stream.GetStatusAsync(stop)).LastEntry == EntryId.Zero)
                {
                    MembershipChange join = new MembershipChange.Add(new Member(_me, MemberKind.Learner, own.Peers));
                    IStreamOperator leader = new RaftAdmin(system).OperatorAt(seed, system.Name, stream.Id);
                    await leader.ChangeMembershipAsync(join, cancellationToken: stop);
                }
            }
        }

        if (!map.Servers.Contains(own))
        {
            await Placement.ProposeAsync(new Register(own), cancellationToken: stop);
        }
    }

    private async Task CreateShardsAsync(PlacementMap map, CancellationToken stop)
    {
        if (map.Shards.Length == 0)
        {
            await Placement.ProposeAsync(new Form(configuration.GetValue("Shards", 4), Copies: 0), cancellationToken: stop);
        }

        foreach (Shard shard in map.Shards.Where(s => shards.Find(s) is null || s.Members.Length > 0))
        {
            await shards.CreateAsync(shard, stop);
            if (shard.Members.Length > 0)
            {
                await Placement.ProposeAsync(new HandOver(shard.Id), cancellationToken: stop);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "The placement will be checked again: {Reason}")]
    private partial void LogRetry(string reason);
}
