using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>Deploys <see cref="ShopProgram"/> with TLS and roles to a <see cref="Datacenter"/>, one process on each host.</summary>
internal sealed class Shop : IAsyncDisposable
{
    private readonly Site _authority = new(nodes: 0);
    private readonly Datacenter _datacenter = new();
    private readonly ConcurrentDictionary<(string Network, int Number), Lazy<Task<NetworkNamespace>>> _hosts = new();
    private readonly ConcurrentDictionary<int, TestProcess> _nodes = new();
    private readonly ConcurrentQueue<(string Name, TestProcess Process)> _started = new();

    /// <summary>The list in the configuration: the server of each node ID. Processes get it when they start.</summary>
    public Dictionary<int, int> ServerOf { get; set; } = new() { [1] = 1, [2] = 2, [3] = 3 };

    public string Logs => string.Join('\n', _started.Select(s => $"--- {s.Name}\n{s.Process.Errors}"));

    /// <summary>What the nodes have logged, without the clients.</summary>
    public IEnumerable<string> NodeLines =>
        _started.Where(s => s.Name.StartsWith("node", StringComparison.Ordinal)).SelectMany(s => s.Process.Errors.Split('\n'));

    public TestProcess this[int node] => _nodes[node];

    public string BackupFile => _authority.Folder.File("shop.backup");

    public Task BuildAsync() => _datacenter.BuildAsync();

    public string AddressOf(int node) => $"{Datacenter.Servers}.{ServerOf[node]}:{Datacenter.Port}";

    public async Task StartAsync(int node, bool join = false)
    {
        NetworkNamespace server = await HostAsync(Datacenter.Servers, ServerOf[node]);
        await server.RunAsync("nft flush ruleset");
        _nodes[node] = Start(server, Configure(node, join));
        await StatusAsync(node, ShopProgram.Orders);
    }

    public async Task StopAsync(int node) => (await _nodes[node].TerminateAsync()).MustBe(0);

    /// <summary>The server falls silent without closing its connections, until a node is started on it again.</summary>
    public async Task PowerOffAsync(int node)
    {
        await (await HostAsync(Datacenter.Servers, ServerOf[node])).RunAsync(
            "nft 'table ip off { chain out { type filter hook output priority 0; policy drop; }; }'");
        Assert.False(_nodes[node].HasExited, _nodes[node].Errors);
        await _nodes[node].KillAsync();
    }

    public void Wipe(int node) => Directory.Delete(DataOf(node), recursive: true);

    public string DataOf(int node) => Path.Combine(_authority.Folder.File($"node{node}"), "data");

    public async Task<TestProcess> StartClientAsync(string network, int number, params string[] members) => Start(
        await HostAsync(network, number),
        Configure($"client-{network}.{number}", new { Host = $"{network}.{number}", Members = members, Tls = Tls("web") }));

    /// <summary>Runs <c>raftactors</c> on the operator's machine in that network.</summary>
    /// <param name="network">The office or the outside.</param>
    /// <param name="arguments">As typed into a shell.</param>
    /// <param name="certificate">The name in the operator's certificate.</param>
    public async Task<ProcessResult> ToolAsync(string network, string arguments, string certificate = "ops")
    {
        string folder = Configure($"{certificate}-{network}", new { Raft = new { Nodes = Nodes(), Tls = Tls(certificate) } });
        return await ToolAsync(await HostAsync(network, 2), folder, $"{arguments} --config appsettings.json --timeout 60");
    }

    /// <summary>Runs <c>raftactors</c> on a node's server, in the folder with its appsettings.json.</summary>
    public async Task<ProcessResult> ToolAsync(int node, string arguments) =>
        await ToolAsync(await HostAsync(Datacenter.Servers, ServerOf[node]), Configure(node), arguments);

    public async Task<JsonNode> StatusAsync(int node, string stream = ShopProgram.Stock) =>
        JsonNode.Parse(await _nodes[node].AskAsync($"status {stream}"))!;

    /// <summary>Waits until these nodes are ready and are exactly the voters of both streams.</summary>
    public async Task ReadyAsync(params int[] voters)
    {
        foreach ((int node, string stream) in voters.SelectMany(n => new[] { (n, ShopProgram.Stock), (n, ShopProgram.Orders) }))
        {
            await Poll.UntilAsync(
                () => StatusAsync(node, stream),
                s => (bool)s["ready"]! && s["membership"]!["voters"].Deserialize<int[]>()!.Order().SequenceEqual(voters));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, TestProcess process) in _started)
        {
            process.Dispose();
        }

        _datacenter.Dispose();
        await _authority.DisposeAsync();
    }

    private static async Task<ProcessResult> ToolAsync(NetworkNamespace host, string folder, string arguments)
    {
        using TestProcess tool = host.Start(folder, ["sh", "-c", $"exec \"$@\" {arguments}", "sh", .. Tool.Program().Words]);
        return await tool.WaitAsync();
    }

    private TestProcess Start(NetworkNamespace host, string folder)
    {
        TestProcess process = host.Start(folder, ShopProgram.Command);
        _started.Enqueue((Path.GetFileName(folder), process));
        return process;
    }

    private Task<NetworkNamespace> HostAsync(string network, int number) =>
        _hosts.GetOrAdd((network, number), new Lazy<Task<NetworkNamespace>>(() => _datacenter.AddHostAsync(network, number))).Value;

    private Dictionary<int, string> Nodes() => ServerOf.Keys.ToDictionary(node => node, AddressOf);

    /// <summary>Writes the node's appsettings.json, and returns its folder.</summary>
    private string Configure(int node, bool join = false) => Configure($"node{node}", new
    {
        Raft = new { NodeId = node, Nodes = Nodes(), DataPath = DataOf(node), Join = join, Tls = Tls($"node{node}") },
    });

    private string Configure(string name, object settings)
    {
        string folder = Directory.CreateDirectory(_authority.Folder.File(name)).FullName;
        File.WriteAllText(Path.Combine(folder, "appsettings.json"), JsonSerializer.Serialize(settings));
        return folder;
    }

    // Future node IDs are listed in advance, as docs/operations/security.md advises.
    private RaftTlsOptions Tls(string name)
    {
        RaftTlsOptions tls = _authority.Tls(name);
        tls.Members = Enumerable.Range(1, 4).ToDictionary(n => $"{n}", n => $"node{n}");
        (tls.Operators, tls.Clients) = (["ops"], ["web"]);
        return tls;
    }
}
