using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using KvServer.Client;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests;

/// <summary>Release 0.2.0 of the example placed its shards itself. The catalog takes them over.</summary>
[Trait("Tier", "Full")]
public sealed class ReleasedShardedKvSpec
{
    // The logs name the ports 31501 to 31504, which FreePort never hands out.
    private const int PeerPorts = 31500;

    [Fact]
    public async Task Keys_must_be_found_and_shards_must_still_split()
    {
        using ReleasedFolders data = new("7a8afc2-sharded-kv.tar.gz");
        int[] clients = [.. Enumerable.Range(0, 4).Select(_ => FreePort.Next())];
        Process[] servers = [.. Enumerable.Range(1, 4).Select(Start)];
        try
        {
            await FindAllKeysAsync(clients[3]);
            Assert.Equal("OK", await SendAsync(clients[0], "SHARD", "SPLIT", "2"));

            // Server 4 joined later, and is now needed for the quorum of some shards.
            servers[0].Kill();
            await FindAllKeysAsync(clients[1]);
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
            ShardedKvSpec.Program, "server", $"--Raft:NodeId={id}", $"--Raft:DataPath={Path.Combine(data.Path, $"{id}")}",
            .. Enumerable.Range(1, Math.Max(id, 3)).Select(n => $"--Raft:Nodes:{n}=127.0.0.1:{PeerPorts + n}"),
            $"--Clients=127.0.0.1:{clients[id - 1]}", "--Logging:LogLevel:Default=Error",
            .. id == 4 ? [$"--Join=127.0.0.1:{PeerPorts + 1}"] : Array.Empty<string>(),
        ]);

        async Task FindAllKeysAsync(int port)
        {
            for (int n = 1; n <= 100; n++)
            {
                Assert.Equal($"value{n}", await SendAsync(port, "GET", $"key{n}"));
            }
        }

        // Follows redirections to running servers, and retries while servers start or elect.
        async Task<string?> SendAsync(int first, params string[] words)
        {
            int port = first;
            RespReply? reply = await Poll.UntilAsync(
                async () =>
                {
                    RespReply? answer = await TrySendAsync(port, words);
                    port = clients.FirstOrDefault(p => answer?.Text?.EndsWith($":{p}", StringComparison.Ordinal) == true, first);
                    return answer;
                },
                answer => answer is { IsError: false },
                TimeSpan.FromSeconds(60));
            return reply!.Text;
        }
    }

    private static async Task<RespReply?> TrySendAsync(int port, string[] words)
    {
        try
        {
            await using RespClient client = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), CancellationToken.None);
            return await client.SendAsync(words);
        }
        catch (Exception e) when (e is IOException or ConnectionLostException or SocketException)
        {
            return null;
        }
    }
}
