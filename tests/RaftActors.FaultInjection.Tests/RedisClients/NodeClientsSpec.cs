using System.Diagnostics;
using KvServer.Client.Processes;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.RedisClients;

/// <summary>node-redis and ioredis, with their defaults, against both example servers.</summary>
public sealed class NodeClientsSpec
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
        using TemporaryFolder data = new();
        int[] ports = KvCluster.FreePorts(6);
        Process[] servers = [.. Enumerable.Range(1, 3).Select(Start)];
        try
        {
            await Task.WhenAll(ports[3..].Select(ShardedKvSpec.AskAsync));
            await RunClientsAsync("cluster", ports[3]);
        }
        finally
        {
            foreach (Process server in servers)
            {
                server.Kill();
                await server.WaitForExitAsync();
                server.Dispose();
            }
        }

        Process Start(int id) => Process.Start("dotnet",
        [
            ShardedKvSpec.Program, "server", $"--Raft:NodeId={id}", $"--Raft:DataPath={data.File($"{id}")}",
            .. ports[..3].Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
            $"--Clients=localhost:{ports[id + 2]}", "--Logging:LogLevel:Default=Error",
        ]);
    }

    private static async Task RunClientsAsync(string mode, int port)
    {
        using Process node = Process.Start(new ProcessStartInfo("node", ["clients.mjs", mode, $"{port}"])
        {
            WorkingDirectory = NodeClientsFactAttribute.Folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            string[] said = await Task.WhenAll(node.StandardOutput.ReadToEndAsync(), node.StandardError.ReadToEndAsync())
                .WaitAsync(TestCluster.Patience);
            Assert.True(said[0] == "node-redis works\nioredis works\n", string.Concat(said));
        }
        finally
        {
            node.Kill();
        }
    }
}
