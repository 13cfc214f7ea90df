using System.Text;
using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>The <c>raftactors</c> program against a hosted application.</summary>
public sealed class ToolSpec
{
    [Fact]
    public async Task Appsettings_must_give_the_tool_its_nodes_and_TLS_in_either_form()
    {
        await using Site site = new();
        await site.NodeAsync(1, n => n.Tls = site.Tls("node1"));
        using ForwardedPort port = new(site.Ports[0]);
        RaftTlsOptions tls = site.Tls("ops");
        string hocon = $$"""
            akka.remote.dot-netty.tcp { enable-ssl = on, ssl {
              certificate { path = {{JsonSerializer.Serialize(tls.Certificate)}}
                key-path = {{JsonSerializer.Serialize(tls.Key)}} }, trusted-authorities = {{JsonSerializer.Serialize(tls.Authority)}}
            } }
            """;
        tls.Certificate = Path.GetFileName(tls.Certificate);
        Dictionary<string, string> nodes = new() { ["1"] = port.Address };

        await ExpectAsync(0, "\"stock\"", "status", "--config", Settings(site, new { nodes, tls }));
        await ExpectAsync(
            0, "done", "readonly", "on", "--node", port.Address, "--stream", "stock", "--system", "shop",
            "--config", Settings(site, new { hocon }));
    }

    [Fact]
    public async Task Each_cause_of_no_answer_must_have_its_own_message()
    {
        await using Site secure = new();
        await using Site plain = new();
        await secure.NodeAsync(1, n => n.Tls = secure.Tls("node1"));
        await plain.NodeAsync(1);
        RaftTlsOptions stranger = plain.Tls("stranger");
        string[] both = ["status", "--nodes", $"{secure.AddressOf(1)},{plain.AddressOf(1)}"];

        await ExpectAsync(7, "requires TLS.*web server.*named 'shop', not 'other'", [.. both, "--system", "other"]);
        await ExpectAsync(7, @"node1\] is not valid.*does not use TLS", [.. both, "--config", Settings(plain, new { Tls = stranger })]);
        stranger.Authority = secure.Tls("unused").Authority;
        await ExpectAsync(7, "refuses this side's certificate", [.. both, "--config", Settings(plain, new { Tls = stranger })]);
        await ExpectAsync(7, "not running.*was not sent", "readonly", "on", "--stream", "1", "--node", $"127.0.0.1:{plain.NewPort()}");
        stranger.Key = "missing.key";
        await ExpectAsync(3, "^raftactors: [^\n]*missing.key[^\n]*$", [.. both, "--config", Settings(plain, new { Tls = stranger })]);
        await ExpectAsync(3, "Ssl", [.. both, "--config", Settings(plain, new { Ssl = stranger })]);
    }

    [Fact]
    public async Task Tool_must_learn_the_name_of_one_system_and_refuse_a_second()
    {
        await using Site shop = new();
        await using Site other = new() { Name = "other" };
        await Task.WhenAll(shop.NodeAsync(1), other.NodeAsync(1));
        string withoutAdapter = Settings(shop, new { Hocon = "akka.remote.dot-netty.tcp.applied-adapters = []" });
        string full = $"akka.tcp://shop@{shop.AddressOf(1)}";

        await ExpectAsync(0, "stock.*stock", "status", "--nodes", $"{shop.AddressOf(1)},{full}", "--config", withoutAdapter);
        await ExpectAsync(7, "stock.*belongs to another cluster", "status", "--nodes", $"{shop.AddressOf(1)},{other.AddressOf(1)}");

        Assert.False(shop.HasLogged("non-local recipient") || shop.HasLogged("has opened a new connection"));
    }

    private static string Settings(Site site, object raft)
    {
        string path = site.Folder.File("appsettings.json");
        File.WriteAllText(path, $"{{ // saved on Windows\r\n\"Raft\": {JsonSerializer.Serialize(raft)},\r\n}}", Encoding.Unicode);
        return path;
    }

    private static async Task ExpectAsync(int code, string pattern, params string[] arguments) =>
        Assert.Matches($"(?s){pattern}", (await Tool.RunAsync([.. arguments, "--timeout", "60"])).MustBe(code).Text);
}
