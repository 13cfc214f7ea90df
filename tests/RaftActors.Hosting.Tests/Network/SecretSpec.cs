using System.Text;
using Akka.Actor;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Network;

/// <summary><c>Raft:Secret</c> for nodes, clients and the tool.</summary>
public sealed class SecretSpec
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
