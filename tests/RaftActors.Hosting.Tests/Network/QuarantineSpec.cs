using Akka.Actor;
using Akka.Hosting;
using Akka.Remote;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Network.Quarantines;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Akka.Remote's quarantines cut the application's actors off, and not RaftActors.</summary>
[Collection(VirtualTime.Name)]
public sealed class QuarantineSpec
{
    private const string NoAdapter = "akka.remote { dot-netty.tcp.applied-adapters = [], use-passive-connections = off }";
    private const string VotersKey = "akka.persistence.raft.voters";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Members_and_callers_without_a_replica_must_continue_when_all_nodes_are_quarantined(bool isMutual)
    {
        await using VirtualHosts cluster = Cluster(4);
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.FillAsync(2);
        (ActorSystem A, ActorSystem B)[] links =
            [.. from a in cluster.Running from b in cluster.Running where a != b select (cluster.System(a), cluster.System(b))];
        IActorRef[] echoes = await Task.WhenAll(links.Select(link => ConnectAsync(link.A, link.B)));
        Recorder[] told = [.. cluster.Running.Select(node => new Recorder(cluster.System(node), typeof(ThisActorSystemQuarantinedEvent)))];
        (ActorSystem A, ActorSystem B)[] imposed = [.. links.Where(link => isMutual || AddressOf(link.A).Port < AddressOf(link.B).Port)];

        await Task.WhenAll(imposed.Select(link => ImposeAsync(link.A, link.B)));

        await DepositEverywhereAsync(cluster, from: 1);
        await (await cluster.Catalog(4).CreateAsync("new")).ProposeAsync(new Deposit(1));

        // A node learns that it is quarantined when it next connects. What it sends over that connection is lost without a dead letter.
        Array.ForEach(echoes, echo => echo.Tell("first"));
        await Task.Delay(TimeSpan.FromSeconds(2));
        await Task.WhenAll(links.Select((link, i) => AssertCutAsync(link.A, link.B, echoes[i])));
        await Task.Delay(TimeSpan.FromSeconds(30));
        await DepositEverywhereAsync(cluster, from: 5);
        await Task.WhenAll(links.Select((link, i) => AssertCutAsync(link.A, link.B, echoes[i])));
        await cluster.ReadyAsync();
        Assert.Equal(
            isMutual ? [] : imposed.Select(link => $"{AddressOf(link.A)} {AddressOf(link.B)}").Order(),
            told.SelectMany(node => node.All<ThisActorSystemQuarantinedEvent>()).Select(e => $"{e.RemoteAddress} {e.LocalAddress}")
                .Distinct().Order());

        // The tool asks one node, and the others move the replicas.
        (int code, string output) = await cluster.ToolAsync("nodes drain --id 3");
        Assert.True(code == 0, output);

        // The quarantine was about that process.
        await cluster.StopAsync(4);
        await cluster.StartAsync(4);
        await ConnectAsync(cluster.System(1), cluster.System(4));
        await ConnectAsync(cluster.System(4), cluster.System(2));
    }

    [Fact]
    public async Task Quarantine_must_be_survived_again_when_Akka_quarantines_the_connection_that_replaced_it()
    {
        await using VirtualHosts cluster = Cluster(2);
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        (ActorSystem first, ActorSystem second) = (cluster.System(1), cluster.System(2));
        IActorRef echo = await ConnectAsync(first, second);
        await ImposeAsync(first, second);

        for (int alias = 1; alias <= 2; alias++)
        {
            await cluster.Catalog(1).CreateAsync($"before-{alias}");
            Recorder events = new(first, typeof(QuarantinedEvent));
            IRemoteActorRefProvider provider = (IRemoteActorRefProvider)((ExtendedActorSystem)first).Provider;
            provider.Quarantine(AddressOf(second), AddressUidExtension.Uid(second) ^ alias);
            provider.Quarantine(AddressOf(second), null);
            await Poll.UntilAsync(() => events.All<QuarantinedEvent>().Any());
        }

        await cluster.Catalog(2).CreateAsync("after");
        await AssertCutAsync(first, second, echo);
    }

    [Fact]
    public async Task Quarantine_must_end_after_the_time_that_the_application_has_set()
    {
        await using VirtualHosts cluster = Cluster(2, "akka.remote.prune-quarantine-marker-after = 200ms");
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        IActorRef echo = await ConnectAsync(cluster.System(1), cluster.System(2));

        // Akka.Remote's own marker can expire before the first refusal.
        await Poll.UntilAsync(() =>
        {
            Impose(cluster.System(1), cluster.System(2));
            return cluster.HasLogged("There is a quarantine between");
        });
        await AssertCutAsync(cluster.System(1), cluster.System(2), echo);

        // Each message prolongs it, here beyond that marker.
        await Task.Delay(TimeSpan.FromSeconds(5));
        await AssertCutAsync(cluster.System(1), cluster.System(2), echo);

        await Task.Delay(TimeSpan.FromSeconds(30));

        await ConnectAsync(cluster.System(1), cluster.System(2));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Status_and_health_must_name_a_quarantine_by_a_node_without_the_adapter(int without)
    {
        int started = 0;
        await using VirtualHosts cluster =
            Cluster(2, more: akka => akka.AddHocon(started++ < without ? NoAdapter : "", HoconAddMode.Prepend));
        await cluster.StartAsync(1);
        await cluster.StartAsync(2);
        await cluster.ReadyAsync();

        await ImposeAsync(cluster.System(1), cluster.System(2));

        await Task.Delay(TimeSpan.FromSeconds(20));
        foreach ((int node, int other) in new[] { (1, 2), (2, 1) })
        {
            string named = $"no connection with {cluster.Address(other)} has lasted since a quarantine";
            Assert.Contains(named, (await cluster.System(node).GetRaftStream("accounts").GetStatusAsync()).HealthReason);
            HealthReportEntry ready = (await cluster.ReadinessAsync(node)).Entries["raft-ready"];
            Assert.Equal(HealthStatus.Unhealthy, ready.Status);
            Assert.Contains(named, ready.Description);
        }

        await cluster.StopAsync(2);
        await cluster.StartAsync(2);
        await cluster.ReadyAsync();
        await Task.Delay(TimeSpan.FromSeconds(5));
        await cluster.StopAsync(2);
        StreamStatus alone = await Poll.UntilAsync(
            () => cluster.System(1).GetRaftStream("accounts").GetStatusAsync(), status => status.Health == StreamHealth.NoLeader);
        Assert.DoesNotContain("quarantine", alone.HealthReason);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("", false)]
    [InlineData(NoAdapter, true)]
    public async Task Node_that_is_no_voter_must_be_ready_only_while_it_reaches_its_journal(string settings, bool isByClient)
    {
        await using VirtualHosts cluster = new(1, streams: akka => WithEcho(akka).WithRaftPersistence())
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        int node = cluster.NewOutsider();
        await cluster.StartHostAsync(node, host => host.Services.AddHealthChecks(), (akka, _) => WithEcho(akka)
            .AddHocon("akka.actor.provider = remote\nakka.remote.dot-netty.tcp { hostname = client, port = 1 }", HoconAddMode.Prepend)
            .AddHocon(settings, HoconAddMode.Prepend)
            .AddHocon(isByClient ? "" : $"{VotersKey} = [\"{cluster.Address(1)}\"]", HoconAddMode.Prepend)
            .WithRaftPersistence(journal => journal.Voters = isByClient ? [cluster.Address(1)] : []));
        Assert.Equal(HealthStatus.Unhealthy, (await cluster.ReadinessAsync(node)).Status);
        await cluster.StartAsync(1);
        await UntilReadyAsync();

        // Nobody uses the journal or asks for health meanwhile.
        await cluster.StopAsync(1);
        await Task.Delay(TimeSpan.FromMinutes(2));
        Assert.Equal(HealthStatus.Unhealthy, (await cluster.ReadinessAsync(node)).Entries["raft-journal"].Status);
        await cluster.StartAsync(1);
        await UntilReadyAsync();

        (ActorSystem client, ActorSystem voter) = (cluster.System(node), cluster.System(1));
        (IActorRef ofVoter, IActorRef ofClient) = (await ConnectAsync(client, voter), await ConnectAsync(voter, client));
        await (isByClient ? ImposeAsync(client, voter) : ImposeAsync(voter, client));
        if (settings == NoAdapter)
        {
            HealthReport cut = await Poll.UntilAsync(
                () => cluster.ReadinessAsync(node), report => report.Entries["raft-clients"].Status != HealthStatus.Healthy);
            Assert.Equal(HealthStatus.Unhealthy, cut.Status);
            Assert.Contains("quarantine", cut.Entries["raft-clients"].Description);
            return;
        }

        await UntilReadyAsync();
        await AssertCutAsync(client, voter, ofVoter);
        await AssertCutAsync(voter, client, ofClient);

        Task UntilReadyAsync() => Poll.UntilAsync(() => cluster.ReadinessAsync(node), report => report.Status == HealthStatus.Healthy);
    }

    private static AkkaConfigurationBuilder WithEcho(AkkaConfigurationBuilder akka) =>
        akka.WithActors((system, _) => system.ActorOf(Props.Create<Site.Echo>(), "echo"));

    private static VirtualHosts Cluster(int nodes, string settings = "", Action<AkkaConfigurationBuilder>? more = null) => new(
        nodes,
        builder => builder.Services.AddRaftCatalog<Account, Deposit>("accounts", options => options.Replicas = Math.Min(nodes, 3)),
        akka =>
        {
            WithEcho(akka);
            more?.Invoke(akka);
        })
    {
        Timeouts = HostCluster.ProductDefaults,
        Settings = settings,
    };

    // One of the four nodes has no replica of this account.
    private static async Task DepositEverywhereAsync(HostCluster cluster, long from)
    {
        foreach (int node in cluster.Running)
        {
            Assert.Equal(from + node, await (await cluster.OpenAsync(node, "a1")).ProposeAsync(new Deposit(1)));
        }
    }
}
