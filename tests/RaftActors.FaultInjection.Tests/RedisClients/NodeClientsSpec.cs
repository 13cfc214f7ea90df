using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.RedisClients;

/// <summary>node-redis and ioredis, with their defaults, against both example servers.</summary>
[Trait("Tier", "Extended")]
public sealed class NodeClientsSpec(ITestOutputHelper output)
{
    [NodeClientsFact]
    public async Task KvServer_must_serve_them()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await RunClientsAsync("standalone", cluster.Nodes.EndpointOf(1).Port);
    }

    [NodeClientsFact]
    public async Task ShardedKv_must_serve_them_under_a_host_name()
    {
        using ProcessGroup servers = new(output);
        int[] nodes = [1, 2, 3];
        foreach (int node in nodes)
        {
            servers.Start(node, TestProgram.Dotnet(ShardedKvSpec.Program,
            [
                "server", .. servers.RaftArguments(node, nodes),
                $"--Clients=localhost:{servers.PortOf(node, "clients")}", "--Logging:LogLevel:Default=Error",
            ]));
        }

        await Task.WhenAll(nodes.Select(node => ShardedKvSpec.AskAsync(servers.PortOf(node, "clients"))));
        await RunClientsAsync("cluster", servers.PortOf(1, "clients"));
    }

    private static async Task RunClientsAsync(string mode, int port)
    {
        ProcessResult result = await new TestProgram("node", "clients.mjs", mode, $"{port}").In(NodeClientsFactAttribute.Folder).RunAsync();
        Assert.True(result.Output == "node-redis works\nioredis works\n", result.ToString());
    }
}
