using System.Globalization;
using System.Net.Http.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>The rolling restart of docs/operations/production.md, with default settings.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class RollingRestartSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int[] Nodes = [1, 2, 3];
    private static readonly string[] Streams = ["stock", "shops/north", "shops/south"];

    private readonly WebProcesses _servers = new(output);

    public void Dispose() => _servers.Dispose();

    [Fact]
    public Task No_accepted_request_must_fail_or_wait_2_seconds_and_the_state_must_be_exact() =>
        RestartAsync(int.Parse(Environment.GetEnvironmentVariable("RAFT_ROLLS") ?? "3", CultureInfo.InvariantCulture));

    private async Task RestartAsync(int rolls)
    {
        Array.ForEach(Nodes, Start);
        await Task.WhenAll(Nodes.Select(ReadyAsync));
        foreach (string shop in Streams[1..])
        {
            await _servers.SendAsync(1, HttpMethod.Put, $"/{shop}");
        }

        await using CountingLoad load = new();
        foreach (int node in Nodes)
        {
            Array.ForEach([.. Streams, "stock"], stream => load.Add(_servers.WebPortOf(node), $"{stream}/{Guid.NewGuid():N}"));
        }

        await ServeAsync(load);

        // The very first requests wait for three new processes to compile their code, which has nothing to do with a restart.
        TimeSpan warm = load.Now;
        List<(int Port, TimeSpan From, TimeSpan Ready)> starts = [];
        foreach (int node in Enumerable.Repeat(Nodes, rolls).SelectMany(roll => roll))
        {
            TimeSpan signalled = load.Now;
            (await _servers[node].TerminateAsync()).MustBe(0);
            TimeSpan ended = load.Now;
            Start(node);
            await load.LeaveRoomAsync(ReadyAsync(node));
            starts.Add((_servers.WebPortOf(node), ended, load.Now));
            _servers.Note(
                $"node {node}: SIGTERM at {signalled.TotalSeconds:0.0} s, exit at {ended.TotalSeconds:0.0} s, "
                + $"ready at {load.Now.TotalSeconds:0.0} s");
            await ServeAsync(load);
        }

        await load.StopAsync();
        CountingLoad.Request slowest = load.Answered.Where(request => request.Ended > warm).MaxBy(WaitOf)!;
        _servers.Note(
            $"{load.Answered.Count} requests, {load.Failures.Count} failed, longest wait {WaitOf(slowest).TotalSeconds:0.00} s; "
            + $"{load.Answered.Max(request => request.Ended - request.Began).TotalSeconds:0.00} s with the time until a node was ready");
        Assert.True(load.Failures.IsEmpty, string.Join('\n', load.Failures.Take(20)));
        Assert.True(WaitOf(slowest) < TimeSpan.FromSeconds(2), $"{slowest} waited {WaitOf(slowest)}.");
        foreach (int node in Nodes)
        {
            foreach ((string counter, int count) in load.Counts)
            {
                Assert.Equal(count, await _servers.Http.GetFromJsonAsync<int>(_servers.UrlOf(node, $"/{counter}")));
            }
        }

        // A request that a node accepted and then dropped would look like a refused connection to its client.
        await Task.WhenAll(Nodes.Select(async node => (await _servers[node].TerminateAsync()).MustBe(0)));
        Assert.All(Nodes, node => Assert.Equal(
            load.AnswersOf(_servers.WebPortOf(node)) + load.Counts.Count,
            _servers.RunsOf(node).Sum(AcceptedBy)));

        // A load balancer would send a starting node nothing. These clients do, and must not fail, but their time counts from when the
        // node is ready: how long a process needs to compile its code depends on the machine.
        TimeSpan WaitOf(CountingLoad.Request request) => request.Ended - starts
            .Where(start => start.Port == request.Port && request.Began >= start.From && request.Began < start.Ready)
            .Select(start => start.Ready).FirstOrDefault(request.Began);
    }

    private static int AcceptedBy(TestProcess process) =>
        int.Parse(process.Output.Split(StockApplication.Accepted)[1].Split('.')[0], CultureInfo.InvariantCulture);

    private void Start(int node) => _servers.Start(node, _servers.Application(
        node, typeof(StockApplication).Assembly.Location, [nameof(StockApplication), .. _servers.RaftArguments(node, Nodes)]));

    private Task ReadyAsync(int node) => _servers.GetAsync(node, "/health/ready");

    private Task ServeAsync(CountingLoad load) => Task.WhenAll(Nodes.Select(_servers.WebPortOf).Select(port =>
    {
        int enough = load.AnswersOf(port) + 200;
        return Poll.UntilAsync(() => load.AnswersOf(port) >= enough);
    }));
}
