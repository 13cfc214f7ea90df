using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>An Akka.Cluster that is set up as the README says, with remembered entities. Nodes 1 to 3 are the voters.</summary>
internal sealed class ShardedHosts : HostCluster
{
    public ShardedHosts()
        : base(3) => Timeouts = ProductDefaults;

    public int Shards { get; init; } = 12;

    /// <summary>Runs after the settings, and before the rest of a node's setup.</summary>
    public Action<int, AkkaConfigurationBuilder>? Prepare { get; set; }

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
        if (AreVotersOutside && voters is [])
        {
            return;
        }

        IEnumerable<int> seeds = AreVotersOutside ? [4] : Founders;
        akka.WithRaftSplitBrainResolver()
            .WithClustering(new ClusterOptions { SeedNodes = [.. seeds.Select(seed => $"akka.tcp://{Name}@{Address(seed)}")] })
            .WithShardRegion<Entity>(
                "entities",
                id => Props.Create(() => new Entity(id, node, Entities)),
                HashCodeMessageExtractor.Create(Shards, message => message as string),
                new ShardOptions { RememberEntities = true, RememberEntitiesStore = RememberEntitiesStore.Eventsourced });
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
