using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>A shard must not wait for the recoveries of entities, or it is restarted.</summary>
[Collection(Alone.Name)]
public sealed class RememberedEntitiesSpec(ITestOutputHelper output)
{
    private const string Setting = "akka.cluster.sharding.journal-plugin-id";

    [Fact]
    public async Task Shards_must_start_while_entities_have_all_recovery_permits()
    {
        await using ShardedHosts hosts = new()
        {
            Timeouts = HostCluster.QuickElections,
            Settings = $$"""
                akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms, seed-node-timeout = 1s }
                akka.cluster { sharding.retry-interval = 200ms, failure-detector.acceptable-heartbeat-pause = 30s }
                akka.coordinated-shutdown.phases { cluster-sharding-shutdown-region.timeout = 100ms, cluster-exiting.timeout = 100ms }
                silent.class = "{{typeof(SilentStore).AssemblyQualifiedName}}"
                """,
        };
        await hosts.StartNodesAsync(1, 2, 3);
        await hosts.UntilMembersAsync(1, 2, 3);
        IActorRef[] stuck =
            [.. from node in hosts.Running from n in Enumerable.Range(0, 50) select hosts.System(node).ActorOf(Props.Create<Stuck>())];

        Task<long>[] writes = [.. Enumerable.Range(0, 60).Select(id => hosts.WriteAsync(1, $"{id}"))];

        IActorRef region = ClusterSharding.Get(hosts.System(1)).ShardRegion("entities");
        await Poll.UntilAsync(
            () => region.Ask<ClusterShardingStats>(new GetClusterShardingStats(TimeSpan.FromSeconds(1)), Poll.Limit),
            stats => stats.Regions.Values.Sum(node => node.Stats.Values.Sum()) == writes.Length);
        Assert.Empty(hosts.Entities);
        Array.ForEach(stuck, actor => ((IInternalActorRef)actor).Stop());
        await Task.WhenAll(writes);
        Assert.Empty(hosts.ShardRestarts);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Fifty_thousand_entities_must_come_back_on_three_nodes_without_a_restart_of_a_shard()
    {
        const int Count = 50_000;
        await using ShardedHosts hosts = new() { Shards = 100 };
        await hosts.StartNodesAsync(1, 2, 3);
        await hosts.UntilMembersAsync(1, 2, 3);

        // If one node registers late, sharding moves shards to it meanwhile, and those drop messages.
        await Parallel.ForAsync(
            0,
            Count,
            new ParallelOptions { MaxDegreeOfParallelism = 500 },
            async (id, _) => await hosts.WriteUntilAnsweredAsync(1, $"{id}"));
        await hosts.StopAllAsync();
        hosts.Log.Clear();

        await TimeAsync("after a restart of all nodes", () => hosts.StartNodesAsync(1, 2, 3));
        int busiest = hosts.Entities.Keys.CountBy(entity => entity.Node).MaxBy(node => node.Value).Key;
        await TimeAsync("after the busiest node has left", () => hosts.StopAsync(busiest));

        async Task TimeAsync(string when, Func<Task> step)
        {
            Stopwatch time = Stopwatch.StartNew();
            await step();
            await Poll.UntilAsync(
                () => hosts.Entities.Count == Count && hosts.Entities.Keys.All(entity => hosts.Running.Contains(entity.Node)),
                3 * Poll.Limit);
            output.WriteLine($"All entities run {time.Elapsed.TotalSeconds:0} s {when}, with {hosts.ShardRestarts.Length} restarts.");
            Assert.Empty(hosts.ShardRestarts);
        }
    }

    [Theory]
    [InlineData("", true, ShardingJournal.PluginId)]
    [InlineData("", false, "")]
    [InlineData($"{Setting} = own", true, "own")]
    public async Task Sharding_must_get_its_plugin_only_in_place_of_the_default(string settings, bool isDefault, string expected)
    {
        await using HostCluster cluster = new(1, streams: akka => akka
            .WithClustering().WithRaftPersistence(journal => journal.IsDefaultPlugin = isDefault).AddHocon(settings, HoconAddMode.Append));
        await cluster.StartAllAsync();

        Assert.Equal(expected, ClusterSharding.Get(cluster.System(1)).Settings.JournalPluginId);
    }

    [Fact]
    public async Task Sharding_must_read_what_the_event_adapters_of_the_journal_have_written()
    {
        const string Id = "/sharding/accountsShard/1";
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftPersistence(
            journalBuilder: journal => journal.AddEventAdapter<Reverser>("reverse", [typeof(string)])));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await Diary.Start(cluster.System(1), Id).Ask<long>("entity", Poll.Limit);
        await cluster.WarnedAsync($"Set {Setting}");

        IActorRef later = cluster.System(1).ActorOf(Props.Create(() => new Diary(Id, ShardingJournal.PluginId)));

        Assert.Equal(["entity"], await later.Ask<string[]>(new Diary.Read(), Poll.Limit));

        // As after a rollback to a release without that plugin.
        await later.Ask<long>("second", Poll.Limit);
        Assert.Equal(["entity", "second"], await Diary.Start(cluster.System(1), Id).Ask<string[]>(new Diary.Read(), Poll.Limit));
    }

    private sealed class Reverser : IEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => string.Concat(((string)evt).Reverse());

        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(ToJournal(evt));
    }

    private sealed class SilentStore : UntypedActor
    {
        protected override void OnReceive(object message)
        {
        }
    }

    /// <summary>Keeps its recovery permit until it is stopped.</summary>
    private sealed class Stuck : ReceivePersistentActor
    {
        public Stuck() => SnapshotPluginId = "silent";

        public override string PersistenceId => "stuck";
    }
}
