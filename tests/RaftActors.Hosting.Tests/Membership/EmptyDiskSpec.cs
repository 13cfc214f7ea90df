using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Repairs;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Membership;

/// <summary>Nodes restart on empty disks.</summary>
[Collection(VirtualTime.Name)]
public sealed class EmptyDiskSpec
{
    private const string Stream = "healed";

    [Fact]
    public async Task Every_kind_of_stream_must_keep_its_data_when_each_node_in_turn_loses_its_disk()
    {
        await using VirtualHosts cluster = await StartAsync(4, hasCatalog: true, akka => akka
            .WithRaftStream<Library>("library").WithRaftLease().WithRaftPersistence());
        await cluster.FillAsync(4);
        long token = 0;
        foreach (int node in cluster.Founders)
        {
            await EmptyAsync(cluster, node);
            await HealedAsync(cluster);

            ActorSystem system = cluster.System(node);
            await system.GetRaftStream<AddAuthor>("library").ProposeAsync(new AddAuthor($"{node}"));
            Assert.Equal(node, await system.GetRaftStream<AddAuthor>("library").QueryAsync(new CountAuthors()));
            Assert.Equal(5 + node, await system.GetRaftStream<Deposit>(Stream).ProposeAsync(new Deposit(1)));
            Assert.Equal(node, await system.ActorOf(Props.Create(() => new Visits())).Ask<long>("visit").WaitAsync(Poll.Limit));
            await using RaftLock held = await RaftLocks.Get(system).AcquireAsync("lock");
            Assert.True(held.FencingToken > token);
            token = held.FencingToken;
        }

        long[] balances = await Task.WhenAll(cluster.Founders.Select(n => cluster.BalanceAsync(n, $"a{n}")));
        Assert.Equal([1, 2, 3, 4], balances);
    }

    [Fact]
    public async Task Two_of_five_nodes_must_heal_and_a_tenant_that_was_on_both_must_wait_for_its_recovery()
    {
        await using VirtualHosts cluster = await StartAsync(5, hasCatalog: true);
        await (await cluster.Catalog(1).CreateAsync("both", [new(1), new(2), new(3)])).ProposeAsync(new Deposit(1));
        await (await cluster.Catalog(1).CreateAsync("one", [new(3), new(4), new(5)])).ProposeAsync(new Deposit(2));
        await HealedAsync(cluster);

        await EmptyAsync(cluster, 2, 3);
        await Task.Delay(TimeSpan.FromSeconds(15));
        Assert.Equal(2, await cluster.BalanceAsync(3, "one"));
        await SaysAsync(cluster, HealthStatus.Degraded, "accounts/both: no leader", 1);

        string[] recover = $"recover --stream accounts/both --survivor 1={cluster.Address(1)} --system {cluster.Name}".Split(' ');
        string confirmation = (await cluster.RunToolAsync(recover)).Output.Split("--confirm \"")[1].Split('"')[0];
        Assert.Equal(0, (await cluster.RunToolAsync([.. recover, "--confirm", confirmation])).Code);
        await HealedAsync(cluster);
        Assert.Equal(1, await cluster.BalanceAsync(2, "both"));
    }

    [Fact]
    public async Task Health_must_say_why_healing_waits_and_the_former_disk_must_be_refused()
    {
        long healings = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "raftactors.healings")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => Interlocked.Add(ref healings, value));
        listener.Start();
        await using VirtualHosts cluster = await StartAsync(5);
        MemoryDisk former = cluster.MachineOf(3).Disk;

        await cluster.StopAsync(5);
        await EmptyAsync(cluster, 3);
        await Task.Delay(TimeSpan.FromSeconds(10));
        await SaysAsync(cluster, HealthStatus.Degraded, "node 3 lost its data, and healing waits: node 5 does not answer", 1, 2, 4);
        await SaysAsync(cluster, HealthStatus.Unhealthy, "A leader heals it once the other voters are healthy", 3);

        await cluster.StartAsync(5);
        await HealedAsync(cluster);
        await cluster.WarnedAsync("node 3 returned with an empty disk and is being healed");

        await cluster.StopAsync(3);
        cluster.Mount(3, former);
        await cluster.StartAsync(3);
        await Task.Delay(TimeSpan.FromSeconds(10));
        await SaysAsync(cluster, HealthStatus.Unhealthy, "This disk has been replaced", 3);
        await SaysAsync(cluster, HealthStatus.Degraded, "it runs on a disk that has been replaced", 1, 2, 4, 5);
        Assert.Equal(4, healings);
    }

    [Fact]
    public async Task Member_that_has_caught_up_must_stay_unready_until_it_votes_again()
    {
        await using VirtualHosts cluster = await StartAsync(3);
        await EmptyAsync(cluster, 3);
        RaftStream healed = cluster.System(3).GetRaftStream(Stream);

        // Poll might miss the short time between its last entry and its promotion.
        using CancellationTokenSource limit = new(Poll.Limit);
        StreamStatus status;
        while (!(status = await healed.GetStatusAsync()).IsReady)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(5), limit.Token);
        }

        Assert.Equal("voters 1,2,3", $"{status.Membership}");
    }

    [Fact]
    public async Task Successor_of_a_node_that_dies_while_it_is_healed_must_be_a_voter()
    {
        await using VirtualHosts cluster = await StartAsync(3);
        RaftStream stream = cluster.System(1).GetRaftStream(Stream);
        await EmptyAsync(cluster, 3);
        await Poll.UntilAsync(() => stream.GetStatusAsync(), status => status.Membership.Healing is not null);
        cluster.MachineOf(3).IsPartitioned = true;
        await SaysAsync(cluster, HealthStatus.Degraded, "healing waits: it does not answer", 1, 2);

        await cluster.StartAsync(4);
        Assert.Equal(0, (await cluster.ToolAsync($"nodes replace --id 3 --with 4 --address {cluster.Address(4)}")).Code);
        cluster.MachineOf(3).IsPartitioned = false;
        await Task.Delay(TimeSpan.FromSeconds(10));

        Assert.Equal("voters 1,2,4", $"{(await stream.GetStatusAsync()).Membership}");
    }

    private static async Task<VirtualHosts> StartAsync(int nodes, bool hasCatalog = false, Action<AkkaConfigurationBuilder>? more = null)
    {
        VirtualHosts cluster = new(
            nodes,
            builder =>
            {
                builder.Services.AddHealthChecks();
                if (hasCatalog)
                {
                    builder.Services.AddRaftCatalog<Account, Deposit>("accounts");
                }
            },
            akka =>
            {
                akka.WithRaftStream<Account>(Stream);
                more?.Invoke(akka);
            })
        {
            Timeouts = InProcessCluster.QuickElections,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.System(1).GetRaftStream<Deposit>(Stream).ProposeAsync(new Deposit(5));
        return cluster;
    }

    private static async Task EmptyAsync(VirtualHosts cluster, params int[] nodes)
    {
        await cluster.StopAsync(nodes);
        Array.ForEach(nodes, cluster.LoseDisk);
        await Task.WhenAll(nodes.Select(node => cluster.StartAsync(node)));
    }

    /// <summary>All nodes are healthy, and each stream has all its voters: three for a tenant, and otherwise every node.</summary>
    private static async Task HealedAsync(VirtualHosts cluster)
    {
        await cluster.ReadyAsync();
        await Poll.UntilAsync(
            async () => (await Elections.StatusAsync(cluster.Running.Select(node => RaftStreams.Get(cluster.System(node)))
                    .SelectMany(streams => streams.Ordered)))
                .Where(s => !s.IsReady || s.Membership.Voters.Length != (s.Name!.Contains('/') ? 3 : cluster.Running.Count()))
                .Select(s => $"{s.Name} on node {s.Node} has {s.Membership}: {s.HealthReason}").ToList(),
            open => open.Count == 0);
    }

    private static async Task SaysAsync(VirtualHosts cluster, HealthStatus status, string text, params int[] any) => await Poll.UntilAsync(
        async () => (await Task.WhenAll(any.Select(cluster.ReadinessAsync))).SelectMany(report => report.Entries.Values)
            .Select(entry => (entry.Status, Text: $"{entry.Description}")).ToList(),
        checks => checks.Exists(check => check.Status == status && check.Text.Contains(text, StringComparison.Ordinal)));

    private sealed class Visits : ReceivePersistentActor
    {
        public Visits() => Command<string>(visit => Persist(visit, _ => Sender.Tell(LastSequenceNr)));

        public override string PersistenceId => "visits";
    }
}
