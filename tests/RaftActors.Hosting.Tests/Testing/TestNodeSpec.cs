using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Coordination;
using RaftActors.EntityFrameworkCore;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Testing;

/// <summary><c>AddRaftTestNode</c> in a plain host whose options are set in code, and port 0 without it.</summary>
public sealed class TestNodeSpec : IDisposable
{
    private static readonly string[] Others = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];

    private readonly TemporaryFolder _real = new();

    public static string FolderOf(IServiceProvider services) =>
        Path.GetDirectoryName(services.GetRequiredService<ActorSystem>().Settings.Config.GetString("raft-actors.state-directory"))!;

    [Fact]
    public Task Test_node_must_replace_every_peer_and_folder_and_keep_the_other_settings() => MustRunAloneAsync(isFirst: false);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Test_node_may_be_added_before_the_actor_system() => MustRunAloneAsync(isFirst: true);

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Failed_start_must_leave_no_folder()
    {
        string folder;
        using (IHost host = Build(services => services.AddRaftTestNode().AddAkka(
            "shop", akka => akka.WithRaftStream<Counter>("counter").AddStartup((_, _) => throw new InvalidDataException()))))
        {
            await Assert.ThrowsAsync<InvalidDataException>(() => host.StartAsync());
            folder = FolderOf(host.Services);
        }

        Assert.False(Directory.Exists(folder));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Test_node_must_not_import_the_application_s_database()
    {
        using IHost host = Build(services => services.AddRaftTestNode().AddAkka(
            "shop", akka => akka.WithRaftStream<RaftDatabase>("shop", s => s.ImportFrom(_real.File("gone.db"), 1))));

        await host.StartAsync();

        Assert.True((await host.Services.GetRequiredService<ActorSystem>().GetRaftStream("shop").GetStatusAsync()).IsReady);
        await host.StopAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Streams_in_HOCON_must_be_ready_on_a_test_node_without_their_peers(bool isInOptions)
    {
        string streams = $$"""
            raft-actors.streams = [
              { name = first, state-machine = "{{typeof(Sum).AssemblyQualifiedName}}", quorum.commit = 2, members { 3.kind = learner } }
              { name = second, state-machine = "{{typeof(Sum).AssemblyQualifiedName}}", join = on, settings.client-timeout = 42s }
            ]
            """;
        using IHost host = Build(services => services.AddRaftTestNode().AddAkka(
            "shop", akka => _ = isInOptions ? akka.WithRaft(node => node.Hocon = streams) : akka.AddHocon(streams, HoconAddMode.Prepend)));

        await host.StartAsync();

        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        foreach (string name in (string[])["first", "second"])
        {
            Assert.True((await system.GetRaftStream(name).GetStatusAsync()).IsReady);
            Assert.Equal(5, await system.GetRaftStream<Add, long>(name).ProposeAsync(new Add(5)));
        }

        Assert.Equal("42s", system.GetRaftStream("second").Definition.Settings!.GetString("client-timeout"));
        await host.StopAsync();
    }

    [Fact]
    public async Task What_a_test_node_cannot_replace_must_be_refused()
    {
        using IHost listed = Build(services => services
            .AddAkka("shop", akka => akka.AddHocon("raft-actors.nodes.2 = \"127.0.0.1:2\"", HoconAddMode.Prepend)).AddRaftTestNode());
        using IHost empty = Build(services => services.AddRaftTestNode());

        Assert.Equal("raft-actors.nodes", (await Assert.ThrowsAsync<RaftConfigurationException>(() => listed.StartAsync())).Key);
        Assert.Contains("AddAkka", (await Assert.ThrowsAsync<InvalidOperationException>(() => empty.StartAsync())).Message);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Single_node_on_port_0_must_keep_its_data()
    {
        for (int total = 1; total <= 2; total++)
        {
            using IHost host = Build(services => services.AddAkka("shop", akka => akka
                .WithRaft(node => (node.NodeId, node.Nodes["7"], node.DataPath) = (7, "localhost:0", _real.File("{NodeId}")))
                .WithRaftStream<Counter>("counter").WithRaftClient<Add>("counter").WithRaftLease().WithRaftPersistence()));
            await host.StartAsync();
            ActorSystem system = host.Services.GetRequiredService<ActorSystem>();

            Assert.Equal(total, await ActorRegistry.For(system).Get<Add>().Ask<long>(new Add(1)));
            Assert.Equal(total, await system.ActorOf<Visits>().Ask<int>("visit"));
            await (await RaftLocks.Get(system).AcquireAsync("report")).DisposeAsync();
            await host.StopAsync();
        }

        Assert.Equal([_real.File("7")], Directory.GetDirectories(_real.Path));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(1, true)]
    public void Port_0_must_be_refused_where_others_have_to_find_the_node(int nodes, bool join)
    {
        AkkaConfigurationBuilder akka = new(new ServiceCollection(), "shop");
        Dictionary<string, string> all = Enumerable.Range(1, nodes).ToDictionary(id => $"{id}", id => $"localhost:{id - 1}");

        RaftConfigurationException refusal = Assert.Throws<RaftConfigurationException>(
            () => akka.WithRaft(node => (node.NodeId, node.Nodes, node.Join) = (1, all, join)));

        Assert.Contains("Port 0 is for a single node", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Folder_that_an_earlier_release_named_after_the_placeholder_must_stay_in_use()
    {
        RaftNodeOptions node = new() { NodeId = 2, Nodes = { ["2"] = Others[1] }, DataPath = _real.File("{NodeId}") };
        string StateFolder() => node.ToConfig().GetString("raft-actors.state-directory");
        Directory.CreateDirectory(node.DataPath);
        Assert.Equal(Path.Combine(_real.File("2"), "state"), StateFolder());

        Directory.CreateDirectory(Path.Combine(node.DataPath, "log"));
        Assert.Equal(Path.Combine(node.DataPath, "state"), StateFolder());

        Directory.CreateDirectory(Path.Combine(_real.File("2"), "log"));
        Assert.Throws<RaftConfigurationException>(StateFolder);
    }

    public void Dispose() => _real.Dispose();

    private static IHost Build(Action<IServiceCollection> services) => new HostBuilder().ConfigureServices(services).Build();

    private async Task MustRunAloneAsync(bool isFirst)
    {
        TaskCompletionSource leads = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IHost host = Build(services =>
        {
            services.AddRaftCatalog<Counter, Add>("tenants", catalog => (catalog.Replicas, catalog.Join) = (5, true));
            (isFirst ? services.AddRaftTestNode() : services).AddAkka("shop", ConfigureForProduction);
            services.AddSingleton(leads).AddRaftLeaderService<Signal>("counter").AddRaftTestNode();
        });
        await host.StartAsync();
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        string folder = FolderOf(host.Services);

        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.All(health.Entries.Values, check => Assert.True(check.Status == HealthStatus.Healthy, check.Description));
        Assert.Equal(5, await ActorRegistry.For(system).Get<Add>().Ask<long>(new Add(5)));
        Assert.Equal(1, await system.ActorOf<Visits>().Ask<int>("visit"));
        await (await RaftLocks.Get(system).AcquireAsync("report")).DisposeAsync();
        Assert.Single((await host.Services.GetRequiredService<RaftCatalog<Add>>().CreateAsync("ann")).Nodes);
        await leads.Task.WaitAsync(Poll.Limit);
        Assert.Equal(TimeSpan.FromSeconds(42), RaftStreams.Get(system).Settings.StreamDefaults.ClientTimeout);

        await host.StopAsync();
        Assert.False(Directory.Exists(folder));
        Assert.Empty(Directory.GetFileSystemEntries(_real.Path));
    }

    private void ConfigureForProduction(AkkaConfigurationBuilder akka)
    {
        RaftTlsOptions tls = new() { Certificate = "missing.pfx", Authority = "missing.pem", Members = { ["1"] = "node1" } };
        akka.WithRaftPersistence(journal => (journal.Voters, journal.Tls) = (Others, tls))
            .WithRaft(node =>
            {
                (node.NodeId, node.Join, node.WaitForAllFounders, node.Tls) = (3, true, true, tls);
                (node.DataPath, node.ListenOn) = (_real.Path, "127.0.0.2");
                node.Nodes = Others.Index().ToDictionary(other => $"{other.Index + 1}", other => other.Item);
                node.Hocon = """
                    raft-actors.stream-defaults.client-timeout = 42s
                    raft-actors.nodes.4 = "127.0.0.1:4"
                    raft-actors.journal.plugin = akka.persistence.journal.sql
                    akka.remote.dot-netty.tcp.ssl.rights.members.4 = node4
                    """;
            })
            .WithRaftStream<Counter>("counter", stream => stream.Members =
                [.. Others.Select((address, i) => new Member(new NodeId((uint)i + 1), MemberKind.Voter, address))])
            .WithRaftClient<Add>("counter", client => (client.Members, client.Tls) = (Others, tls))
            .WithRaftLease(lease => (lease.Voters, lease.Tls) = (Others, tls))
            .AddHocon("akka.remote.dot-netty.tcp { port = 3, public-port = 3 }", HoconAddMode.Prepend)
            .AddHocon($"raft-actors.journal.wal.directory = {JsonSerializer.Serialize(_real.Path)}", HoconAddMode.Prepend);
    }

    public sealed class Sum : IStateMachine<Add, long>
    {
        private long _total;

        public long Apply(Add command) => _total += command.Amount;
    }

    private sealed class Signal(TaskCompletionSource leads) : ILeaderService
    {
        public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken) => Task.FromResult(leads.TrySetResult());
    }

    private sealed class Visits : ReceivePersistentActor
    {
        private int _count;

        public Visits()
        {
            Recover<string>(_ => _count++);
            Command<string>(visit => Persist(visit, _ => Sender.Tell(++_count)));
        }

        public override string PersistenceId => "visits";
    }
}
