using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using RaftActors.Coordination;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>With the short timeouts of <c>WithRaftCluster</c>, only its lease keeps an actor from running twice.</summary>
[Collection(Alone.Name)]
public sealed class LeasedActorsSpec
{
    [Fact]
    public Task A_singleton_that_ignores_its_termination_message_must_not_run_twice_when_its_node_is_downed() => RunAsync(
        (hosts, oldest) => Cluster.Get(hosts.System((oldest % 3) + 1)).Down(Cluster.Get(hosts.System(oldest)).SelfAddress));

    [Fact]
    public Task Nor_must_it_when_its_node_is_cut_off() =>
        RunAsync((hosts, oldest) => hosts.Cut([oldest], [.. hosts.Founders.Except([oldest])]));

    [Fact]
    public async Task A_downed_node_must_release_the_lease_that_its_stopped_singleton_manager_has_kept()
    {
        ConcurrentQueue<int> changes = new();
        await using ShardedHosts hosts = new(voters: 1)
        {
            UsesOneCall = true,
            AreVotersOutside = true,
            Settings = ShardedHosts.QuickStop + "\nakka.coordination.lease.raft.heartbeat-timeout = 5m",
            Finish = (node, akka) => akka.WithSingleton<Deaf>("deaf", Props.Create(() => new Deaf(node, changes))),
        };
        await hosts.StartNodesAsync(1);
        await hosts.ServeAsync(2);
        await Poll.UntilAsync(() => !changes.IsEmpty);
        RaftLocks locks = RaftLocks.Get(hosts.System(1));
        string lease = $"{hosts.Name}-singleton-akka://{hosts.Name}/user/deaf";
        Assert.Null(await locks.TryAcquireAsync(lease));

        // Whether a downed manager releases its lease depends on its state. One that is stopped never does.
        IActorRef manager = await hosts.System(2).ActorSelection("/user/deaf").ResolveOne(Poll.Limit);
        hosts.System(2).Stop(manager);
        await manager.WatchAsync();
        Cluster cluster = Cluster.Get(hosts.System(2));
        cluster.Down(cluster.SelfAddress);
        await Poll.UntilAsync(() => hosts.HasEnded(2));

        using CancellationTokenSource longBeforeExpiry = new(TimeSpan.FromSeconds(10));
        await using RaftLock successor = await locks.AcquireAsync(lease, longBeforeExpiry.Token);
    }

    [Fact]
    public async Task An_entity_that_ignores_its_hand_off_must_stop_when_the_lease_is_lost()
    {
        ConcurrentQueue<int> changes = new();
        await using ShardedHosts hosts = new(voters: 1)
        {
            UsesOneCall = true,
            AreVotersOutside = true,
            Settings = ShardedHosts.QuickStop
                + "\nakka.cluster.sharding.handoff-timeout = 1h, akka.coordination.lease.raft.heartbeat-timeout = 6s",
            Finish = WithDeafEntities(changes),
        };
        await hosts.StartNodesAsync(1);
        await hosts.ServeAsync(2);
        IActorRef region = await ActorRegistry.For(hosts.System(2)).GetAsync<Deaf>();
        region.Tell("ann");
        await Poll.UntilAsync(() => !changes.IsEmpty);
        region.Tell(GracefulShutdown.Instance);
        await hosts.LoggedAsync("deaf: Starting shutting down shards");

        await hosts.StopAsync(1);

        await Poll.UntilAsync(() => changes.Contains(-2));
        Assert.False(hosts.HasEnded(2));
    }

    [Fact]
    public async Task A_coordinator_that_is_not_handed_over_in_time_must_stop_with_the_cluster_and_before_the_leases_are_lost()
    {
        // The coordinator waits for the region on its node, whose entity ignores its hand-off.
        ConcurrentQueue<int> changes = new();
        await using ShardedHosts hosts = new(voters: 1)
        {
            UsesOneCall = true,
            Settings = ShardedHosts.QuickStop + "\nakka.coordinated-shutdown.phases.cluster-exiting-done.timeout = 10s",
            Finish = WithDeafEntities(changes),
        };
        await hosts.ServeAsync(1);
        ActorSystem system = hosts.System(1);
        (await ActorRegistry.For(system).GetAsync<Deaf>()).Tell("ann");
        await Poll.UntilAsync(() => !changes.IsEmpty);
        IActorRef coordinator = await system.ActorSelection("/system/sharding/deafCoordinator/singleton").ResolveOne(Poll.Limit);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterExitingDone, "await-coordinator", async () =>
        {
            await coordinator.WatchAsync();
            return Done.Instance;
        });

        await hosts.StopAsync(1);

        Assert.Equal(1, hosts.CountLogged("phase [cluster-exiting] timed out"));
        Assert.Equal(0, hosts.CountLogged("phase [cluster-exiting-done] timed out"));
    }

    private static Action<int, AkkaConfigurationBuilder> WithDeafEntities(ConcurrentQueue<int> changes) =>
        (node, akka) => akka.WithShardRegion<Deaf>(
            "deaf",
            _ => Props.Create(() => new Deaf(node, changes)),
            HashCodeMessageExtractor.Create(1, message => message as string),
            new ShardOptions { HandOffStopMessage = "stop" });

    private static async Task RunAsync(Action<ShardedHosts, int> fault)
    {
        ConcurrentQueue<int> changes = new();
        await using ShardedHosts hosts = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        hosts.RelayLinks(3);
        hosts.Finish = (node, akka) => akka.WithSingleton<Deaf>(
            "deaf", Props.Create(() => new Deaf(node, changes)), new ClusterSingletonOptions { TerminationMessage = "stop" });
        await hosts.ServeAsync(1, 2, 3);
        await Poll.UntilAsync(() => !changes.IsEmpty);
        int oldest = changes.First();

        fault(hosts, oldest);

        await Poll.UntilAsync(() => changes.Any(node => node > 0 && node != oldest));
        Assert.Equal([oldest, -oldest], changes.Take(2));
        await hosts.UntilServedByAsync([.. hosts.Founders.Except([oldest])]);
    }

    /// <summary>Records its node when it starts, and the negative when it stops.</summary>
    private sealed class Deaf(int node, ConcurrentQueue<int> changes) : ActorBase
    {
        protected override void PreStart() => changes.Enqueue(node);

        protected override void PostStop() => changes.Enqueue(-node);

        protected override bool Receive(object message) => true;
    }
}
