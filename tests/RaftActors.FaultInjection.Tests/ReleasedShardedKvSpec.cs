using KvServer.Client;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests;

/// <summary>Release 0.2.0 of the example placed its shards itself. The catalog takes them over.</summary>
public sealed class ReleasedShardedKvSpec(ITestOutputHelper output)
{
    // The logs name the ports 31501 to 31504, which FreePort never hands out.
    private const int PeerPorts = 31500;

    [Fact]
    public async Task Keys_must_be_found_and_shards_must_still_split()
    {
        using ReleasedFolders data = new("7a8afc2-sharded-kv.tar.gz");
        using ProcessGroup servers = new(output);
        int[] clients = [.. Enumerable.Range(1, 4).Select(id => servers.PortOf(id, "clients"))];
        Array.ForEach([1, 2, 3, 4], id => servers.Start(id, Server(id)));
        await FindAllKeysAsync(clients[3]);
        Assert.Equal("OK", await SendAsync(clients[0], "SHARD", "SPLIT", "2"));

        // Server 4 joined later, and is now needed for the quorum of some shards.
        await servers.KillAsync(1);
        await FindAllKeysAsync(clients[1]);

        TestProgram Server(int id) => TestProgram.Dotnet(ShardedKvSpec.Program,
        [
            "server", $"--Raft:NodeId={id}", $"--Raft:DataPath={Path.Combine(data.Path, $"{id}")}",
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
                    RespReply? answer = (await ShardedKvSpec.TrySendAsync(port, words))?[0];
                    port = clients.FirstOrDefault(p => answer?.Text?.EndsWith($":{p}", StringComparison.Ordinal) == true, first);
                    return answer;
                },
                answer => answer is { IsError: false });
            return reply!.Text;
        }
    }
}
