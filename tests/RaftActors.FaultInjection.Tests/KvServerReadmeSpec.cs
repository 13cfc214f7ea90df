using System.Globalization;
using System.Net;
using KvServer.Client;
using KvServer.Client.Processes;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests;

/// <summary>Runs what examples/Runtime/KvServer/README.md prints, in its order, on other ports and folders.</summary>
public sealed class KvServerReadmeSpec : IAsyncLifetime
{
    private const string Start = "dotnet run --project examples/Runtime/KvServer -- ";
    private const string Client = "redis-cli -p ";

    // The README's commands add the nodes.
    private readonly TestCluster _cluster = TestCluster.Prepare(0);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Every_command_must_work_in_its_order()
    {
        int[] peers = [.. Enumerable.Range(1, 4).Select(_cluster.PeerPortOf)];
        File.WriteAllText(Path.Combine(_cluster.Folder, "cluster.json"), TestCluster.ClusterJson(peers[..3]));
        File.WriteAllText(Path.Combine(_cluster.Folder, "with-node-4.json"), TestCluster.ClusterJson(peers));
        string readme = Path.Combine(Repository.Root, "examples", "Runtime", "KvServer", "README.md");
        string[] commands = [.. File.ReadLines(readme).Where(l => l.StartsWith("    ", StringComparison.Ordinal)).Select(l => l.Trim())];
        List<string> answers = [];
        foreach (string command in commands)
        {
            if (command.StartsWith(Start, StringComparison.Ordinal))
            {
                await StartAsync(command[Start.Length..]);
            }
            else
            {
                Assert.StartsWith(Client, command, StringComparison.Ordinal);
                answers.Add(await AskAsync(command[Client.Length..].Split(' ')));
            }
        }

        Assert.Equal(["OK", "hello"], answers[..2]);
        Assert.Contains("\"ready\":true", answers[2], StringComparison.Ordinal);
        Assert.Equal("OK", answers[3]);
    }

    // N stands for 1, 2 and 3.
    private async Task StartAsync(string options)
    {
        int[] ids = options.Contains('N', StringComparison.Ordinal) ? [1, 2, 3] : [4];
        List<KvNodeProcess> started = [];
        foreach (int id in ids)
        {
            string own = options.Replace("N", id.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);
            _cluster.Nodes.Add(SettingsOf(own.Split(' ')));
            started.Add(_cluster.Nodes.Launch(id));
        }

        await Task.WhenAll(started.Select(node => node.WaitReadyAsync(TestCluster.Patience)));
    }

    // KvNodeProcess gives the node the same options.
    private KvNodeSettings SettingsOf(string[] options)
    {
        string Of(string option) => options[Array.IndexOf(options, option) + 1];
        Assert.Equal(["--node-id", "--cluster", "--data", "--resp-port"], options.Where(o => o.StartsWith('-')).Take(4));
        return new KvNodeSettings
        {
            NodeId = int.Parse(Of("--node-id"), CultureInfo.InvariantCulture),
            ClusterFile = Path.Combine(_cluster.Folder, Path.GetFileName(Of("--cluster"))),
            DataFolder = Path.Combine(_cluster.Folder, Of("--data")),
            Endpoint = EndpointOf(Of("--resp-port")),
            Join = options.Contains("--join"),
        };
    }

    private IPEndPoint EndpointOf(string port) => _cluster.SettingsOf(int.Parse(port, CultureInfo.InvariantCulture) - 6400).Endpoint;

    private async Task<string> AskAsync(string[] words)
    {
        await using RespClient client = await RespClient.ConnectAsync(EndpointOf(words[0]));
        string fourth = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_cluster.PeerPortOf(4)}");
        string[] command = [.. words[1..].Select(word => word == "127.0.0.1:4414" ? fourth : word)];

        // Two nodes are a quorum, so the third may hear of its leader only after the first write.
        return await Poll.UntilAsync(
            async () => (await client.AcknowledgedAsync(command)).Text,
            answer => !answer.Contains("\"ready\":false", StringComparison.Ordinal),
            TestCluster.Patience);
    }
}
