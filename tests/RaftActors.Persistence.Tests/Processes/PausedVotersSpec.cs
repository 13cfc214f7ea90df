using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>Pauses that Akka.Remote's death watch answers with quarantines, on three processes of <see cref="WatchingProgram"/>.</summary>
[Trait("Tier", "Extended")]
public sealed class PausedVotersSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int[] Nodes = [1, 2, 3];

    private readonly WebProcesses _nodes = new(output);
    private readonly long[] _written = new long[Nodes.Length + 1];

    [Fact]
    public Task The_journal_must_outlast_the_quarantines_of_two_voters() => PauseTwoAsync(
        TimeSpan.Zero, "--Raft:Hocon=akka.remote.watch-failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 4s }");

    [Fact]
    public Task The_journal_must_outlast_them_with_all_defaults() => PauseTwoAsync(TimeSpan.FromSeconds(20));

    public void Dispose() => _nodes.Dispose();

    private async Task PauseTwoAsync(TimeSpan atLeast, params string[] settings)
    {
        string program = typeof(WatchingProgram).Assembly.Location;
        Array.ForEach(Nodes, n => _nodes.Start(n, _nodes.Application(n, program, [.. _nodes.RaftArguments(n, Nodes), .. settings])));
        await WriteAsync(Nodes);
        await Task.WhenAll(from node in Nodes from other in Nodes where other != node select SeenAsync(node, "heard", other));
        foreach ((int paused, int[] watchers) in new[] { (3, new[] { 1, 2 }), (2, [1]) })
        {
            _nodes[paused].Signal("STOP");
            Task pause = Task.Delay(atLeast);
            await Task.WhenAll(watchers.Select(node => SeenAsync(node, "terminated", paused)));

            // In the second pause, the majority is two nodes with a quarantine between them.
            await WriteAsync([.. Nodes.Where(node => node != paused)]);
            await pause;
            _nodes[paused].Signal("CONT");
            _nodes.Note($"node {paused} continues");
            await WriteAsync(Nodes);
            _nodes.Note("all nodes have written");

            // Not Akka.Remote's QuarantinedEvent: a node that was dialling the paused one only refuses its next handshake.
            string quarantine = $"There is a quarantine between this node and [app@{_nodes.AddressOf(paused)}]";
            await Task.WhenAll(watchers.Select(node => _nodes[node].PrintsAsync(quarantine)));
        }

        await Task.WhenAll(Nodes.Select(node => _nodes.GetAsync(node, "/health/ready")));
        foreach (int node in Nodes)
        {
            Assert.DoesNotContain("returned", (await _nodes.GetAsync(node, "/seen")).Body, StringComparison.Ordinal);
        }
    }

    private Task<WebReply> SeenAsync(int node, string what, int other) =>
        _nodes.GetAsync(node, "/seen", $"{what} {_nodes.AddressOf(other)}");

    // One attempt each, once the node listens: a failed write would stop the actor.
    private Task WriteAsync(int[] nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        await _nodes.GetAsync(node, "/seen");
        Assert.Equal(++_written[node], (await _nodes.TrySendAsync(node, HttpMethod.Post, "/write"))?.As<long>());
    }));
}
