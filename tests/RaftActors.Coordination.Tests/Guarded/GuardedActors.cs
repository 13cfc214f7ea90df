using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests.Guarded;

/// <summary>Starts members of an Akka.Cluster in this process, and knows which of their actors run under which fencing token.</summary>
internal sealed class GuardedActors(HostCluster cluster, string leaseTimeout)
{
    // Only what shortens Akka's pauses.
    private const string Settings = """
        akka.remote.retry-gate-closed-for = 200ms
        akka.cluster { singleton.lease-retry-interval = 500ms, sharding.lease-retry-interval = 500ms }
        akka.cluster.sharded-daemon-process.sharding.lease-retry-interval = 500ms
        akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms, failure-detector.acceptable-heartbeat-pause = 30s }
        akka.cluster.sharding.retry-interval = 200ms
        akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = 500ms
        """;

    private readonly ConcurrentDictionary<string, long> _running = new();
    private string? _seed;

    public Dictionary<string, long> Running => new(_running);

    public Task<HostedNode> StartAsync(string role, Action<AkkaConfigurationBuilder> actors)
    {
        int port = cluster.NewPort();
        _seed ??= $"akka.tcp://{cluster.Name}@127.0.0.1:{port}";
        return HostedNode.StartAsync(
            cluster,
            cluster.NewOutsider(),
            (akka, configuration) => actors(akka
                .AddHocon(Settings, HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", port)
                .WithClustering(new ClusterOptions { SeedNodes = [_seed], Roles = [role] })
                .WithRaftLease(configuration.GetSection("Lease"))),
            $"Lease:Voters:0={cluster.Address(1)}",
            $"Lease:Timeout={leaseTimeout}",
            "Lease:OperationTimeout=00:00:02");
    }

    public Props Actor(string name) => Props.Create(() => new Worker(name, _running));

    /// <summary>Adds a region with one shard, and sends its entity a message now and then.</summary>
    public void AddShard(AkkaConfigurationBuilder akka, string name, string type, string shard, string? role = null) =>
        akka.WithActors(async (system, _) =>
        {
            ClusterShardingSettings settings = ClusterShardingSettings.Create(system).WithStateStoreMode(StateStoreMode.DData);
            IActorRef region = await ClusterSharding.Get(system)
                .StartAsync(type, Actor(name), role is null ? settings : settings.WithRole(role), new OneShard(shard));
            system.Scheduler.ScheduleTellRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(200), region, "ping", ActorRefs.NoSender);
        });

    public Task<Dictionary<string, long>> UntilRunningAsync(params string[] names) => Poll.UntilAsync(
        () => Task.FromResult(Running),
        running => running.Keys.ToHashSet().SetEquals(names),
        what: $"exactly [{string.Join(", ", names)}] run");

    private sealed class OneShard(string shard) : IMessageExtractor
    {
        public string EntityId(object message) => "entity";

        public object EntityMessage(object message) => message;

        public string ShardId(object message) => shard;

        public string ShardId(string entityId, object? messageHint = null) => shard;
    }

    private sealed class Worker(string name, ConcurrentDictionary<string, long> running) : UntypedActor
    {
        protected override void PreStart() => running[name] = RaftLocks.Get(Context.System).GetFencingToken(Self);

        protected override void OnReceive(object message)
        {
        }

        protected override void PostStop() => running.TryRemove(name, out _);
    }
}
