using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport.Tests.Support;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>The published service, with one node for each of the platforms, and the tool and an HTTP client beside them.</summary>
internal sealed class ServiceNodes(ITestOutputHelper output, Machine machine, Platform[] platforms) : ProcessGroup(output)
{
    /// <summary>In place of <see cref="Poll.Limit"/>, which is too short for emulated starts beside other projects' tests.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    // Snapshots every few entries leave a node that is down nothing else to catch up with.
    private const string Hocon = """
        raft-actors.stream-defaults { snapshot-every-entries = 10, snapshot-reserved-entries = 1, state-check-interval = 1s }
        """;

    private const string EmulatedHocon = """
        raft-actors.stream-defaults { election-timeout-min = 5s, election-timeout-max = 10s, client-timeout = 30s }
        akka.remote.handshake-timeout = 90s
        akka.remote.dot-netty.tcp.connection-timeout = 90s
        """;

    private readonly TestAuthority _authority = new("service");

    public int[] All { get; } = [.. Enumerable.Range(1, platforms.Length)];

    /// <summary>Our TLS handshake fails under Wine 8, and a cluster uses TLS everywhere or nowhere.</summary>
    public bool UsesTls => !platforms.Contains(Platform.Windows);

    public Platform PlatformOf(int node) => platforms[node - 1];

    /// <summary>Writes the files of each node, and those of the operator.</summary>
    public void Configure()
    {
        string hocon = platforms.Contains(Platform.Arm64) ? $"{Hocon}\n{EmulatedHocon}" : Hocon;
        Dictionary<int, string> list = All.ToDictionary(node => node, AddressOf);
        foreach (int node in All)
        {
            string data = Machine.PathOn(PlatformOf(node), DataOf(node));
            Write(node, "ops.json", new { Raft = new { Nodes = list, Tls = Tls(node, "ops") } });
            Write(node, "appsettings.json", new
            {
                Urls = UrlOf(node),
                Logging = new
                {
                    LogLevel = new { Default = "Warning", RaftActors = "Information" },
                    Console = new { FormatterName = "simple", FormatterOptions = new { SingleLine = true } },
                },
                Raft = new { NodeId = node, Nodes = list, DataPath = data, WaitForAllFounders = true, Hocon = hocon, Tls = Tls(node) },
            });
        }
    }

    /// <summary>Starts them at once, and waits until they are ready.</summary>
    public Task StartAsync(params int[] nodes) => Task.WhenAll(nodes.Select(node =>
    {
        Start(node, machine.Service(PlatformOf(node)));
        return SendAsync(node, "GET", "/health/ready");
    }));

    /// <summary>Runs the tool of the node's platform in the node's folder. It must succeed.</summary>
    public async Task<ProcessResult> ToolAsync(int node, params string[] arguments) =>
        (await machine.Tool(PlatformOf(node), arguments).In(FolderOf(node)).RunAsync()).MustBe(0);

    /// <summary>The same for a command that asks that node, as an operator.</summary>
    public Task<ProcessResult> OperateAsync(int node, params string[] arguments) =>
        ToolAsync(node, [.. arguments, "--node", AddressOf(node), "--config", "ops.json", "--timeout", $"{Limit.TotalSeconds}"]);

    /// <summary>One attempt, with curl because the test is outside the nodes' network. Null if the node did not answer.</summary>
    public async Task<WebReply?> TrySendAsync(int node, string method, string path)
    {
        Assert.False(this[node].HasExited, $"Node {node} has exited.");
        TestProgram curl = new("curl", "-q", "-s", "--noproxy", "*", "-m", "60", "-w", "%{http_code}", "-X", method, UrlOf(node) + path);
        ProcessResult result = await machine.Network.Inside(curl).RunAsync();
        return result.Code == 0
            ? new WebReply((HttpStatusCode)int.Parse(result.Output[^3..], CultureInfo.InvariantCulture), result.Output[..^3])
            : null;
    }

    /// <summary>Repeats a request that does no harm twice while the node is unavailable. Then it must succeed.</summary>
    public async Task<WebReply> SendAsync(int node, string method, string path)
    {
        int attempts = 0;
        WebReply? reply = await Poll.UntilAsync(
            async () =>
            {
                // A node that is starting needs the processors.
                await Task.Delay(attempts++ == 0 ? 0 : 500);
                return await TrySendAsync(node, method, path);
            },
            reply => reply is { Status: not HttpStatusCode.ServiceUnavailable },
            Limit,
            $"node {node} answers {method} {path}");
        Assert.True(reply!.IsSuccess, $"Node {node} answered {method} {path} with {reply}");
        return reply;
    }

    public async Task<T> GetAsync<T>(int node, string path) => (await SendAsync(node, "GET", path)).As<T>();

    public Task<Member[]> MembersAsync(int node) => GetAsync<Member[]>(node, "/members");

    public override void Dispose()
    {
        _authority.Dispose();
        base.Dispose();
    }

    private string UrlOf(int node) => $"http://{Host}:{PortOf(node, "web")}";

    private void Write(int node, string file, object settings) => File.WriteAllText(
        Path.Combine(FolderOf(node), file),
        JsonSerializer.Serialize(settings, new JsonSerializerOptions { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull }));

    private object? Tls(int node, string? holder = null)
    {
        if (!UsesTls)
        {
            return null;
        }

        holder ??= $"node{node}";
        _authority.IssueTo(Path.Combine(FolderOf(node), $"{holder}.pfx"), holder);
        File.WriteAllText(Path.Combine(FolderOf(node), "authority.pem"), _authority.Pem);
        return new
        {
            Certificate = $"{holder}.pfx",
            TestAuthority.Password,
            Authority = "authority.pem",
            Members = All.ToDictionary(member => member, member => $"node{member}"),
            Operators = (string[])["ops"],
        };
    }

    /// <summary>A node's member of one stream.</summary>
    public sealed record Member(string Id, string Name, string Role, string Health, string? HealthReason, long Applied, long Verified);
}
