using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;

namespace RaftActors.Coordination.Tests.Processes;

/// <summary>An Akka.Cluster application with a singleton and shards. Its standard output is its connection to the resource.</summary>
internal static class ClusterProgram
{
    public const int Shards = 8;

    // Akka gives up on a node and starts its actors elsewhere well before its leases expire, so only the leases keep them apart.
    private const string Settings = """
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          retry-unsuccessful-join-after = 2s
          seed-node-timeout = 1s
          down-removal-margin = 100ms
          failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 3s }
          split-brain-resolver { stable-after = 1500ms, down-all-when-unstable = off, lease-majority.release-after = 10m }
          singleton { lease-retry-interval = 300ms, hand-over-retry-interval = 200ms, min-number-of-hand-over-retries = 100 }
          sharding { lease-retry-interval = 300ms, retry-interval = 300ms, rebalance-interval = 1s, entity-restart-backoff = 300ms }
          sharding { shard-failure-backoff = 300ms, waiting-for-state-timeout = 500ms, updating-state-timeout = 1s }
        }
        """;

    public static async Task Main(string[] args)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = args });
        IConfiguration configuration = builder.Configuration;
        string[] seeds = [$"akka.tcp://shop@127.0.0.1:{configuration["Seed"]}"];
        builder.Services.AddAkka("shop", akka =>
        {
            if (configuration["Raft:NodeId"] is not null)
            {
                akka.WithRaft(configuration.GetSection("Raft"));
            }

            akka.WithRemoting("127.0.0.1", configuration.GetValue<int>("Port"), "127.0.0.1", configuration.GetValue<int>("PublicPort"));
            akka.WithRaftLease(configuration.GetSection("Lease"))
                .WithClustering(new ClusterOptions
                {
                    SeedNodes = seeds,
                    SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = RaftLease.Option },
                })
                .WithSingleton<Billing>("billing", Props.Create<Billing>());
            akka.WithShardRegion<Order>(
                    "order lines",
                    id => Props.Create(() => new Order(id)),
                    HashCodeMessageExtractor.Create(1000, message => message as string),
                    new ShardOptions { StateStoreMode = StateStoreMode.DData })
                .AddHocon(Settings, HoconAddMode.Prepend);
        });
        builder.Services.AddRaftLocks();

        using IHost host = builder.Build();
        await host.StartAsync();
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        IActorRef orders = ActorRegistry.For(system).Get<Order>();
        bool wasComplete = false;
        system.Scheduler.Advanced.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(300), () =>
        {
            int members = Cluster.Get(system).State.Members.Count(m => m.Status == MemberStatus.Up);
            Console.WriteLine($"> members {members}");
            wasComplete |= members == configuration.GetValue<int>("Members");
            Enumerable.Range(0, wasComplete ? Shards : 0).ToList().ForEach(id => orders.Tell($"{id}"));
        });
        new Thread(() => Obey(system)) { IsBackground = true }.Start();
        await host.WaitForShutdownAsync();
    }

    private static void Obey(ActorSystem system)
    {
        while (Console.ReadLine() is { } command)
        {
            // What the resolver does by itself after release-after.
            string owner = Cluster.Get(system).SelfAddress.HostPort();
            Lease resolver = LeaseProvider.Get(system).GetLease("shop-akka-sbr", RaftLease.Option.ConfigPath, owner);
            bool wasHeld = resolver.CheckLease();
            Console.WriteLine($"> {command} {(resolver.Release().GetAwaiter().GetResult() && wasHeld ? 1 : 0)}");
        }

        // The test is gone.
        Process.GetCurrentProcess().Kill();
    }

    private sealed class Billing() : Writer("billing");

    private sealed class Order(string id) : Writer($"order-{id}");

    /// <summary>Writes whether it has its lease or not, and once more when it stops: only the token can hold a former holder off.</summary>
    private abstract class Writer(string resource) : UntypedActor, IWithTimers
    {
        private readonly long _token = RaftLocks.Get(Context.System).GetFencingToken(Context.Self);
        private readonly int _instance = Random.Shared.Next();

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("write", "write", TimeSpan.Zero, TimeSpan.FromMilliseconds(200));

        protected override void OnReceive(object message) => Write("write");

        protected override void PostStop() => Write("stop");

        private void Write(string verb)
        {
            // The monotonic clock is the same for all processes of a machine.
            long time = Stopwatch.GetTimestamp();
            Console.WriteLine($"> {verb} {resource} {_token} {_instance} {time} {HoldsLease()}");
        }

        private bool HoldsLease()
        {
            try
            {
                return RaftLocks.Get(Context.System).GetFencingToken(Self) == _token;
            }
            catch (LeaseException)
            {
                return false;
            }
        }
    }
}
