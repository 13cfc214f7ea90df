using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>One application with a context on <c>UseRaft</c>, built against the latest release and against today's libraries.</summary>
public sealed class DatabaseUpgradeSpec(ITestOutputHelper output) : IDisposable
{
    private const string Project = "tests/Shared/MixedDatabase";
    private const string Large = "large";
    private const string Secret = "the-secret-of-a-test-which-protects-nothing";

    private static readonly int[] All = [1, 2, 3];
    private static readonly string[] Kinds = ["save", "update", "transaction"];

    private readonly WebProcesses _nodes = new(output);

    // The kind of each write that was acknowledged, and of each that has failed without "not applied".
    private readonly ConcurrentBag<string> _acknowledged = [];
    private readonly ConcurrentBag<string> _unknown = [];

    [Fact]
    public async Task Each_write_must_count_once_through_an_upgrade_from_the_latest_release_its_rollback_and_a_second_upgrade()
    {
        await RollAsync();

        await ToolAsync("\"rollback_possible\":true", "status", "--json");
        await WriteDuringAsync(ToolAsync("", "finalize"), All);
        await ToolAsync("\"rollback_possible\":false", "status", "--json");
        await AssertStatesAsync();
    }

    public void Dispose() => _nodes.Dispose();

    /// <summary>Upgrades the nodes one at a time and under writes, rolls them back, and upgrades them again.</summary>
    private async Task RollAsync()
    {
        string earlier = await EarlierVersion.Latest.BuildTodaysAsync(Project);
        string today = Path.Combine(EarlierVersion.OutputOf($"../{Project}"), "MixedDatabase.dll");
        await Task.WhenAll(All.Select(node => StartAsync(node, earlier)));
        await WriteDuringAsync(Task.CompletedTask, All);

        foreach (string program in (string[])[today, earlier, today])
        {
            foreach (int node in All)
            {
                await WriteDuringAsync(RestartAsync(node, program), All.Except([node]));

                // The only node of its release leads: first the one that has changed, and then the one that has yet to.
                int leader = node == 1 ? 1 : 3;
                await WriteDuringAsync(node == 3 ? Task.CompletedTask : TransferAsync(leader), All);

                // Node 2 runs the other release than that leader, so each release sends its parts to the other once.
                if (program == earlier && node != 3)
                {
                    await WriteLargeAsync(2);
                }

                await AssertStatesAsync();
            }
        }
    }

    private Task StartAsync(int node, string program)
    {
        // The members compare their states in every phase.
        const string Hocon = "--Raft:Hocon=raft-actors.stream-defaults.state-check-interval = 2s";
        string[] arguments = [.. _nodes.RaftArguments(node, All), "--Raft:Finalize=Manual", Hocon];
        _nodes.Start(node, WithSecret(_nodes.Application(node, program, arguments)));
        return _nodes.GetAsync(node, "/health/ready");
    }

    /// <summary>Node 2 is killed, so the other release opens a store that was not closed.</summary>
    private async Task RestartAsync(int node, string program)
    {
        await (node == 2 ? _nodes[node].KillAsync() : _nodes[node].TerminateAsync());
        await StartAsync(node, program);
    }

    private Task TransferAsync(int node) => ToolAsync("", "transfer", "--stream", "counts", "--to", $"{node}");

    private Task ToolAsync(string expected, params string[] command)
    {
        string tool = Path.Combine(EarlierVersion.OutputOf("RaftActors.Node"), "RaftActors.Node.dll");
        TestProgram program = WithSecret(TestProgram.Dotnet(tool, [.. command, "--node", _nodes.AddressOf(1)]));
        return Poll.UntilAsync(() => program.RunAsync(), result => result.Is(0, expected), what: $"{command[0]} {expected}");
    }

    private static TestProgram WithSecret(TestProgram program) => program.With("Raft__Secret", Secret);

    private Task WriteLargeAsync(int node) =>
        Poll.UntilAsync(() => TryWriteAsync(node, Large), what: $"node {node} acknowledges a save that exceeds one entry");

    /// <summary>Makes each kind of write through each node, until one that began after the step has been acknowledged.</summary>
    private Task WriteDuringAsync(Task step, IEnumerable<int> nodes)
    {
        return Task.WhenAll([step, .. nodes.SelectMany(_ => Kinds, KeepWritingAsync)]);

        async Task KeepWritingAsync(int node, string kind)
        {
            while (!step.IsCompleted)
            {
                await TryWriteAsync(node, kind);

                // A process that starts needs the processors.
                await Task.Delay(200);
            }

            await Poll.UntilAsync(() => TryWriteAsync(node, kind), what: $"node {node} acknowledges a {kind}");
        }
    }

    private async Task<bool> TryWriteAsync(int node, string kind)
    {
        WebReply? reply = await _nodes.TrySendAsync(node, HttpMethod.Post, $"/{kind}");
        if (reply is { IsSuccess: true })
        {
            _acknowledged.Add(kind);
            return true;
        }

        _nodes.Note($"a {kind} on node {node} has failed: {reply}");
        if (reply?.Body.Contains("not-applied", StringComparison.Ordinal) != true)
        {
            _unknown.Add(kind);
        }

        return false;
    }

    private async Task AssertStatesAsync()
    {
        WebReply notes = await _nodes.GetAsync(1, "/notes");
        int transactions = notes.As<JsonArray>().Count(note => (string?)note!["kind"] == "transaction");
        foreach (int node in All)
        {
            Assert.Equal(notes.Body, (await _nodes.GetAsync(node, "/notes")).Body);
            Assert.Equal(transactions, await _nodes.TotalAsync(node, "/transaction"));
            foreach (string kind in Kinds.Append(Large))
            {
                int acknowledged = _acknowledged.Count(kind.Equals);
                Assert.InRange(await _nodes.TotalAsync(node, $"/{kind}"), acknowledged, acknowledged + _unknown.Count(kind.Equals));
            }
        }

        Assert.DoesNotContain(_nodes.Lines, line => line.Contains("diverged", StringComparison.Ordinal));
        _nodes.Note($"all nodes have the {_acknowledged.Count} acknowledged writes; {_unknown.Count} outcomes are unknown");
    }
}
