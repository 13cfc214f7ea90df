using System.Text;
using Akka.Actor;
using RaftActors.Coordination;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Network;

/// <summary><c>Raft:Secret</c> for nodes, clients and the tool.</summary>
public sealed class SecretSpec(ITestOutputHelper output)
{
    private const string Old = Site.Secret;
    private const string New = "with \"quotes\" ${and} # other characters of HOCON";

    [Fact]
    public async Task Secret_must_admit_nodes_clients_and_the_tool_and_appear_nowhere()
    {
        await using Site site = new(3);
        string backups = site.Folder.File("backups");
        string hocon = $"akka.remote.dot-netty.tcp.ssl.secret = \"{Old}\"";
        ActorSystem[] nodes = await site.NodesAsync(node =>
        {
            node.BackupPath = backups;
            node.Hocon = $"akka.log-config-on-start = on\n{(node.NodeId == 3 ? hocon : "")}";
            node.Secret = node.NodeId == 3 ? null : $"\uFEFF{Old}\r\n";
        });
        await Site.LeaderAsync(nodes);

        Assert.Equal(5, await Site.AddAsync(await ClientAsync(site, Old), 5));
        string file = site.Folder.File("all.backup");
        string[] printed =
        [
            (await ToolAsync(Old, "status", "--nodes", site.AddressOf(3), "--timeout", "60")).MustBe(0, Site.Stream).Text,
            (await ToolAsync(Old, "backup", "--node", site.AddressOf(1), "--all-streams", "--out", file)).MustBe(0).Text,
            .. nodes.Select(node => $"{node.Settings} {node.Settings.Config.ToString(true)}"),
            .. site.Log.Select(line => $"{line}"),
        ];
        await site.StopAllAsync();

        Assert.All(printed, text => Assert.DoesNotContain(Old, text));
        Assert.All(Directory.GetFiles(site.Folder.Path, "*", SearchOption.AllDirectories), stored =>
            Assert.DoesNotContain(Old, File.ReadAllText(stored, Encoding.Latin1)));
    }

    [Fact]
    public async Task Secret_must_admit_the_clients_of_locks_and_of_the_journal()
    {
        await using Site site = new();
        await site.NodeAsync(1, node => node.Secret = Old, akka => akka.WithRaftLease().WithRaftPersistence());
        string[] voters = [site.AddressOf(1)];

        ActorSystem locks =
            await site.OutsiderAsync(more: akka => akka.WithRaftLease(lease => (lease.Voters, lease.Secret) = (voters, Old)));
        ActorSystem journal =
            await site.OutsiderAsync(more: akka => akka.WithRaftPersistence(events => (events.Voters, events.Secret) = (voters, Old)));

        await (await RaftLocks.Get(locks).AcquireAsync("report").WaitAsync(Site.Long)).DisposeAsync();
        Assert.Equal("hello", await Site.EchoOf(journal, site.System(1)).Ask<string>("hello", Site.Long));
    }

    [Fact]
    public async Task Node_of_the_tool_must_take_the_secret_from_the_manual_s_HOCON()
    {
        using ProcessGroup nodes = new(output);
        string manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "reference", "transport.md"));
        string config = nodes.Folder.File("node.conf");
        await File.WriteAllTextAsync(config, $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "single-node.conf"))}}
            {{manual.Split("a secret in HOCON:")[1].Split("```hocon")[1].Split("```")[0]}}
            akka.log-config-on-start = on
            akka.remote.dot-netty.tcp { hostname = "0.0.0.0", public-hostname = "127.0.0.1", port = {{nodes.PortOf(1)}} }
            raft-actors.nodes.1 = "{{nodes.AddressOf(1)}}"
            """);
        TestProgram node = Tool.Program("node", "--config", config).In(nodes.FolderOf(1));
        string[] status = ["status", "--nodes", nodes.AddressOf(1)];

        (await node.With("Raft__Secret", null).RunAsync()).MustBe(3, "in plaintext");
        nodes.Start(1, node.With("Raft__Secret", Old));

        await Poll.UntilAsync(() => ToolAsync(Old, status), run => run.Is(0, "events"));
        (await ToolAsync(Old, [.. status, "--config", config])).MustBe(0, "events");
        Assert.Contains(nodes.Lines, line => line.Contains("(hidden)"));
        Assert.DoesNotContain(nodes.Lines, line => line.Contains(Old));
    }

    [Fact]
    public async Task Wrong_secret_must_be_named_on_both_sides_and_deliver_nothing()
    {
        await using Site site = new();
        await using Site strangers = new();
        ActorSystem node = await site.NodeAsync(1, options => options.Secret = Old);
        ActorSystem stranger = await strangers.NodeAsync(1, options => options.Secret = New);

        await Assert.ThrowsAsync<ActorNotFoundException>(() => Site.EchoOf(stranger, node).ResolveOne(TimeSpan.FromSeconds(3)));

        // The fingerprint follows from the derivation of the key, which later releases must keep.
        await strangers.WarnedAsync("it has another secret (fingerprint 8ab405fe)");
        await site.WarnedAsync("than this side (8ab405fe). Give both the same Raft:Secret");
        string[] status = ["status", "--nodes", site.AddressOf(1), "--timeout", "60"];
        (await ToolAsync(New, status)).MustBe(7, "it has another secret");
        (await ToolAsync(null, status)).MustBe(7, "Raft__Secret");
        Assert.DoesNotContain(Old, (await ToolAsync(null, [.. status, $"--secret={Old}"])).MustBe(2, "Raft__Secret").Text);
        (await ToolAsync("Tr0ub4dor&3", status)).MustBe(3, "needs at least 32");
    }

    [Fact]
    public async Task Secret_must_be_replaced_by_rolling_restarts_of_a_cluster_that_serves()
    {
        await using Site site = new(3) { Timeouts = HostCluster.QuickElections };
        await site.NodesAsync(node => node.Secret = Old);
        long total = 0;

        foreach (string secret in (string[])[$"{Old},{New}", $"{New},{Old}", New])
        {
            foreach (int node in site.Founders)
            {
                await site.StopAsync(node);
                ActorSystem restarted = await site.NodeAsync(node, options => options.Secret = secret);
                Assert.Equal(++total, await restarted.GetRaftStream<Add>(Site.Stream).ProposeOnceAsync($"{total}", new Add(1)));
            }
        }

        Assert.False(site.HasLogged("another secret"));
        (await ToolAsync(Old, "status", "--nodes", site.AddressOf(1), "--timeout", "60")).MustBe(7, "it has another secret");
    }

    [Fact]
    public async Task Tool_must_generate_a_new_secret_each_time()
    {
        string[] secrets = [.. (await Task.WhenAll(Tool.RunAsync("secret"), Tool.RunAsync("secret"))).Select(run => run.MustBe(0).Output)];

        Assert.All(secrets, secret => Assert.Matches("^[0-9a-f]{64}$", secret));
        Assert.NotEqual(secrets[0], secrets[1]);
    }

    private static Task<ActorSystem> ClientAsync(Site site, string secret) => site.OutsiderAsync(more: akka => akka.WithRaftClient<Add>(
        Site.Stream, client => (client.Members, client.Secret, client.Timeout) = ([site.AddressOf(1)], secret, Site.Long)));

    private static Task<ProcessResult> ToolAsync(string? secret, params string[] arguments) =>
        Tool.Program(arguments).With("Raft__Secret", secret).RunAsync();
}
