using RaftActors.FaultInjection.Tests.Upgrades;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Wallets;

/// <summary>Processes of the tutorial's application with its defaults. Nodes 1 to 3 are the voters.</summary>
internal sealed class WalletNodes(ITestOutputHelper output) : WebProcesses(output)
{
    public const string Project = "examples/PersistentActors/PersistenceTutorial/Wallets";

    public static readonly int[] Voters = [1, 2, 3];

    private int _rounds;

    /// <summary>The build for the next start.</summary>
    public string Program { get; set; } = Path.Combine(EarlierVersion.OutputOf($"../{Project}"), "Wallets.dll");

    public string Hocon { get; init; } = "";

    public int CountLogged(string text) => Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>The running voter that has the shard coordinator.</summary>
    public int Oldest() =>
        Voters.Single(node => !this[node].HasExited && this[node].Output.Contains("started singleton actor", StringComparison.Ordinal));

    public void Start(int node)
    {
        string[] role = Voters.Contains(node) ? RaftArguments(node, Voters) : [.. NodeList(Voters), $"--Raft:Address={AddressOf(node)}"];
        Start(node, Application(node, Program, [.. role, $"--Raft:Hocon={Hocon}", "--Logging:LogLevel:Akka=Information"]));
    }

    public async Task StartAsync(params int[] nodes)
    {
        Array.ForEach(nodes, Start);
        await Task.WhenAll(nodes.Select(node => GetAsync(node, "/health/ready")));
        Note($"{string.Join(", ", nodes)} ready");
    }

    /// <summary>Restarts those that exit, until all have been healthy for long enough to have heard of their removal.</summary>
    public Task SuperviseAsync(int[] nodes)
    {
        int healthyRounds = 0;
        return Poll.UntilAsync(
            async () =>
            {
                await Task.Delay(500);
                Array.ForEach(Array.FindAll(nodes, node => this[node].HasExited), Start);
                WebReply?[] replies = await Task.WhenAll(nodes.Select(node => TrySendAsync(node, HttpMethod.Get, "/health/ready")));
                healthyRounds = replies.All(reply => reply?.Body == "Healthy") ? healthyRounds + 1 : 0;
                return healthyRounds == 10;
            },
            what: "all nodes stay healthy");
    }

    /// <summary>Deposits into wallets all over the shards, which must then have every deposit once.</summary>
    /// <param name="node">The node that is asked.</param>
    /// <param name="mayFail">Whether a request may fail, and is repeated.</param>
    public async Task DepositAsync(int node, bool mayFail = false)
    {
        int round = ++_rounds;
        WebReply?[] replies = await Task.WhenAll(Enumerable.Range(1, 20).Select(n => $"/wallets/w{n}/deposits/{round}?amount=1").Select(
            async path => mayFail ? await SendAsync(node, HttpMethod.Put, path) : await TrySendAsync(node, HttpMethod.Put, path)));
        Assert.All(replies, reply => Assert.Equal($"{round}", reply?.Body));
    }

    /// <summary>Restarts the voters one by one, during deposits through another.</summary>
    public async Task RollAsync(bool mayFail = false)
    {
        foreach (int node in Voters)
        {
            Task restart = RestartAsync(node);
            do
            {
                await DepositAsync((node % 3) + 1, mayFail);
                await Task.Delay(50);
            }
            while (!restart.IsCompleted);
            await restart;
            await DepositAsync(node, mayFail);
        }

        async Task RestartAsync(int node)
        {
            (await this[node].TerminateAsync()).MustBe(0);
            await StartAsync(node);
        }
    }
}
