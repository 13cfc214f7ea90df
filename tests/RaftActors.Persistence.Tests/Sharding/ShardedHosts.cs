using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Clustering;
using RaftActors.Coordination;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>An Akka.Cluster with remembered entities. Its first nodes are the voters.</summary>
internal sealed class ShardedHosts : HostCluster
{
    /// <summary>The last node to stop has nobody to hand over to.</summary>
    public const string QuickStop = """
        akka.coordinated-shutdown { default-phase-timeout = 1s, phases.cluster-exiting.timeout = 1s }
        akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = 1s
        """;

    private static readonly string[] Ids = [.. Enumerable.Range(1, 12).Select(n => $"{n}")];

    private PeerLinks? _links;

    public ShardedHosts(int voters = 3)
        : base(voters) => Timeouts = ProductDefaults;

    /// <summary><c>WithRaftCluster</c>, instead of the four calls and seed nodes.</summary>
    public bool UsesOneCall { get; init; }

    /// <summary>HOCON that is appended right after that call.</summary>
    public string Appended { get; set; } = "";

    /// <summary>More keys for the section of that call.</summary>
    public Dictionary<string, string?> Options { get; } = [];

    public int Shards { get; init; } = 12;

    /// <summary>Runs after the settings, and before the rest of a node's setup.</summary>
    public Action<int, AkkaConfigurationBuilder>? Prepare { get; set; }

    /// <summary>Runs at the end of a node's setup.</summary>
    public Action<int, AkkaConfigurationBuilder>? Finish { get; set; }

    /// <summary>The voters have the name of the cluster's actor systems, but do not join it.</summary>
    public bool AreVotersOutside { get; init; }

    /// <summary>What the other nodes call a voter, if not by its address.</summary>
    public Func<int, string>? Alias { get; set; }

    /// <summary>The node of each entity that has recovered and still runs.</summary>
    public ConcurrentDictionary<(string Id, int Node), bool> Entities { get; } = new();

    /// <summary>The lines with which sharding gives a shard up.</summary>
    public string[] ShardRestarts =>
    [
        .. Log.Select(line => $"{line.Message}")
            .Where(text => text.Contains("stopping shard for backoff", StringComparison.Ordinal)
                || text.Contains("restarting shard", StringComparison.Ordinal)
                || text.Contains("Remember entities store crashed", StringComparison.Ordinal)
                || text.Contains("lease lost", StringComparison.Ordinal)),
    ];

    public Task StartNodesAsync(params int[] nodes) => Task.WhenAll(nodes.Select(node => Task.Run(() => StartHostAsync(
        node, host => host.Services.AddHealthChecks(), (akka, _) => Configure(node, akka)))));

    /// <summary>Persists one event, and returns the entity's number of events.</summary>
    public Task<long> WriteAsync(int node, string entity, TimeSpan? timeout = null) =>
        ActorRegistry.For(System(node)).Get<Entity>().Ask<long>(entity, timeout ?? Poll.Limit);

    public Task UntilMembersAsync(params int[] nodes) => Poll.UntilAsync(
        () => Task.WhenAll(nodes.Select(StateAsync)),
        views => views.All(view => view.Unreachable.Count == 0 && view.Members.All(member => member.Status == MemberStatus.Up)
            && view.Members.Select(member => member.Address.Port!.Value).Order().SequenceEqual(nodes.Select(Port).Order())),
        what: $"the members are {string.Join(", ", nodes)}");

    public async Task<bool> IsReadyAsync(int node) =>
        (await this[node].GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("ready"))).Status
        != HealthStatus.Unhealthy;

    public async Task<HealthReportEntry> ClusterHealthAsync(int node) =>
        (await this[node].GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["raft-cluster"];

    public bool HasEnded(int node) => System(node).WhenTerminated.IsCompleted;

    public int CountLogged(string text) => Log.Count(line => $"{line.Message}".Contains(text, StringComparison.Ordinal));

    /// <summary>Starts these nodes, and all entities when the nodes are ready.</summary>
    public async Task ServeAsync(params int[] nodes)
    {
        await StartNodesAsync(nodes);
        await Task.WhenAll(nodes.Select(node => Poll.UntilAsync(() => ClusterHealthAsync(node), h => h.Status == HealthStatus.Healthy)));
        await WriteAllAsync(nodes[0]);
    }

    /// <summary>Lets the links between the nodes up to this number be cut. To be called before they start.</summary>
    public void RelayLinks(int size)
    {
        Dictionary<int, (int Public, int Own)> ports = Enumerable.Range(1, size).ToDictionary(n => n, n => (Port(n), NewPort()));
        Prepare += (node, akka) => akka.AddHocon(
            $"akka.remote.dot-netty.tcp {{ port = {ports[node].Own}, public-port = {ports[node].Public} }}", HoconAddMode.Prepend);
        (_links = new(ports)).Open();
    }

    public void Heal() => _links!.HealAll();

    public void Cut(int[] these, int[] those)
    {
        foreach ((int a, int b) in these.SelectMany(a => those.Select(b => (a, b))))
        {
            _links!.Cut(a, b);
            _links.Cut(b, a);
        }
    }

    public async Task UntilServedByAsync(params int[] nodes)
    {
        await UntilMembersAsync(nodes);
        await Poll.UntilAsync(
            () => Task.FromResult(Entities.Keys.ToArray()),
            running => running.Length == Ids.Length && running.All(entity => nodes.Contains(entity.Node)));
        Assert.All(await WriteAllAsync(nodes[0]), count => Assert.True(count > 1));
    }

    public Task<long[]> WriteAllAsync(int node) => Task.WhenAll(Ids.Select(id => WriteUntilAnsweredAsync(node, id)));

    /// <summary>Repeats a write that gets no answer, because a shard that moves or loses its lease drops messages.</summary>
    public Task<long> WriteUntilAnsweredAsync(int node, string entity) =>
        Poll.RetryAsync(() => WriteAsync(node, entity, TimeSpan.FromSeconds(5)), e => e is AskTimeoutException);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await (_links?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    // Cluster.State misses it when a quarantined member is reachable again.
    private Task<ClusterEvent.CurrentClusterState> StateAsync(int node)
    {
        TaskCompletionSource<ClusterEvent.CurrentClusterState> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Cluster.Get(System(node)).SendCurrentClusterState(System(node).ActorOf(actor => actor.Receive<ClusterEvent.CurrentClusterState>(
            (state, context) =>
            {
                answer.SetResult(state);
                context.Stop(context.Self);
            })));
        return answer.Task.WaitAsync(Poll.Limit);
    }

    private void Configure(int node, AkkaConfigurationBuilder akka)
    {
        akka.AddHocon(Settings, HoconAddMode.Prepend);
        Prepare?.Invoke(node, akka);
        bool isOutside = AreVotersOutside && Founders.Contains(node);
        if (UsesOneCall && !isOutside)
        {
            akka.WithRaftCluster(SectionOf(node)).AddHocon(Appended, HoconAddMode.Append);
        }
        else
        {
            AddPlugins(node, akka);
        }

        if (isOutside)
        {
            return;
        }

        if (!UsesOneCall)
        {
            IEnumerable<int> seeds = AreVotersOutside ? [4] : Founders;
            akka.WithRaftSplitBrainResolver()
                .WithClustering(new ClusterOptions { SeedNodes = [.. seeds.Select(seed => $"akka.tcp://{Name}@{Address(seed)}")] });
        }

        akka.WithShardRegion<Entity>(
            "entities",
            id => Props.Create(() => new Entity(id, node, Entities)),
            HashCodeMessageExtractor.Create(Shards, message => message as string),
            new ShardOptions { RememberEntities = true, RememberEntitiesStore = RememberEntitiesStore.Eventsourced });
        Finish?.Invoke(node, akka);
    }

    private IConfigurationRoot SectionOf(int node) => new ConfigurationBuilder()
        .AddInMemoryCollection(Founders.ToDictionary(n => $"Nodes:{n}", string? (n) => Address(n)))
        .AddInMemoryCollection([Founders.Contains(node) ? new("NodeId", $"{node}") : new("Address", Address(node))])
        .AddInMemoryCollection([new("DataPath", DataOf(node)), .. Options])
        .Build();

    private void AddPlugins(int node, AkkaConfigurationBuilder akka)
    {
        string[] voters = Founders.Contains(node) ? [] : [.. Founders.Select(Alias ?? Address)];
        if (voters is [])
        {
            akka.WithRaft(raft => (raft.NodeId, raft.DataPath, raft.Nodes) =
                ((uint)node, DataOf(node), Founders.ToDictionary(n => $"{n}", Address)));
        }
        else
        {
            akka.AddHocon($"akka.remote.dot-netty.tcp {{ hostname = \"{HostName}\", port = {Port(node)} }}", HoconAddMode.Append);
        }

        akka.WithRaftPersistence(journal => journal.Voters = voters).WithRaftLease(lease => lease.Voters = voters);
    }

    private sealed class Entity : ReceivePersistentActor
    {
        private readonly Action _forget;

        public Entity(string id, int node, ConcurrentDictionary<(string, int), bool> running)
        {
            (PersistenceId, _forget) = ($"entity-{id}", () => running.TryRemove((id, node), out _));
            Recover<RecoveryCompleted>(_ => running[(id, node)] = true);
            Recover<string>(_ => { });
            Command<string>(text => Persist(text, _ => Sender.Tell(LastSequenceNr)));
        }

        public override string PersistenceId { get; }

        protected override void PostStop()
        {
            _forget();
            base.PostStop();
        }
    }
}
