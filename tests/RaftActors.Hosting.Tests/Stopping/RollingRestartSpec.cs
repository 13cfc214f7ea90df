using System.Globalization;
using System.Net.Http.Json;
using RaftActors.Hosting.Tests.Health;
using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>The rolling restart of docs/OPERATIONS.md, with default settings. Each node restarts <c>RAFT_ROLLS</c> times.</summary>
[Trait("Tier", "Full")]
[Collection(Alone.Name)]
public sealed class RollingRestartSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int Rolls = int.Parse(Environment.GetEnvironmentVariable("RAFT_ROLLS") ?? "2", CultureInfo.InvariantCulture);
    private static readonly int[] Nodes = [1, 2, 3];
    private static readonly string[] Streams = ["stock", "shops/north", "shops/south"];

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private readonly Dictionary<int, (int Peers, int Web)> _ports = Nodes.ToDictionary(n => n, _ => (FreePort.Next(), FreePort.Next()));
    private readonly List<(int Node, Child Process)> _runs = [];

    public void Dispose()
    {
        foreach ((int node, Child process) in _runs)
        {
            output.WriteLine($"--- node {node}\n{process.Output}\n{process.Errors}");
            process.Dispose();
        }

        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task No_accepted_request_must_fail_or_wait_2_seconds_and_the_state_must_be_exact()
    {
        Array.ForEach(Nodes, Start);
        await Task.WhenAll(Nodes.Select(ReadyAsync));
        foreach (string shop in Streams[1..])
        {
            (await _http.PutAsync(Url(1, shop), null)).EnsureSuccessStatusCode();
        }

        await using CountingLoad load = new();
        foreach (int node in Nodes)
        {
            Array.ForEach([.. Streams, "stock"], stream => load.Add(_ports[node].Web, $"{stream}/{Guid.NewGuid():N}"));
        }

        await ServeAsync(load);
        List<(int Port, TimeSpan From, TimeSpan Ready)> starts = [];
        foreach (int node in Enumerable.Repeat(Nodes, Rolls).SelectMany(roll => roll))
        {
            TimeSpan signalled = load.Now;
            (await _runs.Last(run => run.Node == node).Process.TerminateAsync()).MustBe(0);
            TimeSpan ended = load.Now;
            Start(node);
            await ReadyAsync(node);
            starts.Add((_ports[node].Web, ended, load.Now));
            output.WriteLine(
                $"node {node}: SIGTERM at {signalled.TotalSeconds:0.0} s, exit at {ended.TotalSeconds:0.0} s, "
                + $"ready at {load.Now.TotalSeconds:0.0} s");
        }

        await ServeAsync(load);
        await load.StopAsync();
        CountingLoad.Request slowest = load.Answered.MaxBy(WaitOf)!;
        output.WriteLine(
            $"{load.Answered.Count} requests, {load.Failures.Count} failed, longest wait {WaitOf(slowest).TotalSeconds:0.00} s; "
            + $"{load.Answered.Max(request => request.Ended - request.Began).TotalSeconds:0.00} s with the time until a node was ready");
        Assert.True(load.Failures.IsEmpty, string.Join('\n', load.Failures.Take(20)));
        Assert.True(WaitOf(slowest) < TimeSpan.FromSeconds(2), $"{slowest} waited {WaitOf(slowest)}.");
        foreach (int node in Nodes)
        {
            foreach ((string counter, int count) in load.Counts)
            {
                Assert.Equal(count, await _http.GetFromJsonAsync<int>(Url(node, counter)));
            }
        }

        // A request that a node accepted and then dropped would look like a refused connection to its client.
        await Task.WhenAll(_runs.Where(run => !run.Process.HasEnded).Select(async run => (await run.Process.TerminateAsync()).MustBe(0)));
        Assert.All(Nodes, node => Assert.Equal(
            load.AnswersOf(_ports[node].Web) + load.Counts.Count,
            _runs.Where(run => run.Node == node).Sum(run => AcceptedBy(run.Process))));

        // A load balancer would send a starting node nothing. These clients do, and must not fail, but their time counts from when the
        // node is ready: how long a process needs to compile its code depends on the machine.
        TimeSpan WaitOf(CountingLoad.Request request) => request.Ended - starts
            .Where(start => start.Port == request.Port && request.Began >= start.From && request.Began < start.Ready)
            .Select(start => start.Ready).FirstOrDefault(request.Began);
    }

    private static int AcceptedBy(Child process) =>
        int.Parse(process.Output.Split(StockApplication.Accepted)[1].Split('.')[0], CultureInfo.InvariantCulture);

    private string Url(int node, string path) => $"http://127.0.0.1:{_ports[node].Web}/{path}";

    private void Start(int node) => _runs.Add((node, new Child(
        _folder.Path,
        [
            "dotnet", typeof(StockApplication).Assembly.Location, nameof(StockApplication), $"--urls={Url(node, "")}",
            "--Logging:LogLevel:Default=Warning", $"--Raft:NodeId={node}",
            .. Nodes.Select(n => $"--Raft:Nodes:{n}=127.0.0.1:{_ports[n].Peers}"),
        ])));

    private Task ReadyAsync(int node) => Wait.UntilAsync(async () =>
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(Url(node, "health/ready"));
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    private Task ServeAsync(CountingLoad load) => Task.WhenAll(_ports.Values.Select(ports =>
    {
        int enough = load.AnswersOf(ports.Web) + 200;
        return Poll.UntilAsync(() => load.AnswersOf(ports.Web) >= enough);
    }));
}
