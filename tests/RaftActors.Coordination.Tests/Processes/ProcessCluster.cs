using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Processes;

/// <summary>Processes of <see cref="ClusterProgram"/> behind links that can be cut, and the resource that they write to.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<int, (int Public, int Own)> _ports;
    private readonly Dictionary<int, Process> _processes = [];
    private readonly ConcurrentDictionary<(int Node, string What), int> _reports = new();
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ITestOutputHelper _output;
    private readonly PeerLinks _links;

    public ProcessCluster(int nodes, ITestOutputHelper output)
    {
        _output = output;
        _ports = Enumerable.Range(1, nodes).ToDictionary(node => node, _ => (FreePort.Next(), FreePort.Next()));
        _links = new PeerLinks(_ports);
        _links.Open();
    }

    public FencedResource Resource { get; } = new();

    public TimeSpan LeaseTimeout { get; init; } = TimeSpan.FromSeconds(9);

    public int SingletonNode => Resource.Current.Single(hold => hold.Name == "billing").Node;

    public void StartWithVotersInside() => StartApplications(node =>
    [
        $"Raft:NodeId={node}", $"Raft:DataPath={_folder.File($"{node}")}",
        .. _ports.Select(p => $"Raft:Nodes:{p.Key}=127.0.0.1:{p.Value.Public}"),
    ]);

    /// <summary>The voters run config/locks, on free ports.</summary>
    public void StartWithThreeRaftActorsNodes()
    {
        int[] ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
        for (int id = 1; id <= ports.Length; id++)
        {
            File.WriteAllText(_folder.File($"voter{id}.conf"), $$"""
                include "{{Path.Combine(Repository.Root, "config", "locks", $"node{id}.conf")}}"
                raft-actors.nodes { 1 = "127.0.0.1:{{ports[0]}}", 2 = "127.0.0.1:{{ports[1]}}", 3 = "127.0.0.1:{{ports[2]}}" }
                akka.remote.dot-netty.tcp.port = {{ports[id - 1]}}
                """);
            Start(-id, "RaftActors.Node.dll", ["node", "--config", $"voter{id}.conf"]);
        }

        StartApplications(_ => [.. ports.Select((port, i) => $"Lease:Voters:{i}=akka.tcp://raftactors@127.0.0.1:{port}")]);
    }

    /// <summary>Waits until exactly these nodes are members, and the singleton and all shards run on them, some on each.</summary>
    public Task UntilServedByAsync(IReadOnlyList<int> nodes) => UntilAsync(
        () => nodes.All(node => _reports.GetValueOrDefault((node, "members")) == nodes.Count)
            && Resource.Current is { Length: ClusterProgram.Shards + 1 } holds
            && holds.All(hold => nodes.Contains(hold.Node) && !hold.HasStopped)
            && nodes.All(node => holds.Any(hold => hold.Node == node && hold.Name != "billing")),
        $"served by {string.Join(", ", nodes)}");

    public async Task UntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        await Poll.UntilAsync(condition, TimeSpan.FromSeconds(60), what);
        _output.WriteLine($"{_clock.Elapsed.TotalSeconds:0.0} s: {what}");
    }

    /// <returns>How many of the nodes had the split brain resolver's lease.</returns>
    public async Task<int> ReleaseResolverLeaseAsync(IReadOnlyList<int> nodes)
    {
        string command = $"release-{Guid.NewGuid()}";
        foreach (int node in nodes)
        {
            await _processes[node].StandardInput.WriteLineAsync(command);
        }

        await Poll.UntilAsync(() => nodes.All(node => _reports.ContainsKey((node, command))));
        return nodes.Sum(node => _reports[(node, command)]);
    }

    /// <summary>Cuts it off from the other applications. Voters in processes of their own stay reachable.</summary>
    public void Isolate(int node)
    {
        foreach (int other in _ports.Keys.Where(other => other != node))
        {
            _links.Cut(node, other);
            _links.Cut(other, node);
        }
    }

    public void Kill(int node) => _processes[node].Kill();

    public void KillVoter(int id) => _processes[-id].Kill();

    public async Task SignalAsync(int node, string signal)
    {
        using Process kill = Process.Start("sh", ["-c", $"kill -{signal} {_processes[node].Id}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    public bool HasExited(int node) => _processes[node].HasExited;

    public async ValueTask DisposeAsync()
    {
        foreach (Process process in _processes.Values)
        {
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }

        await _links.DisposeAsync();
        _folder.Dispose();
        _output.WriteLine(string.Join('\n', Resource.Holds.Select(hold => hold.ToString()).Concat(_log)));
    }

    private void StartApplications(Func<int, string[]> settings)
    {
        foreach ((int node, (int open, int own)) in _ports)
        {
            Start(node, "RaftActors.Coordination.Tests.dll",
            [
                $"Port={own}", $"PublicPort={open}", $"Seed={_ports[1].Public}", $"Members={_ports.Count}",
                $"Lease:Timeout={LeaseTimeout}", "Lease:OperationTimeout=00:00:06", .. settings(node),
            ]);
        }
    }

    private void Start(int node, string program, string[] arguments)
    {
        ProcessStartInfo info = new("dotnet", [Path.Combine(AppContext.BaseDirectory, program), .. arguments])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Process process = _processes[node] = Process.Start(info)!;
        process.OutputDataReceived += (_, line) => Read(node, line.Data);
        process.ErrorDataReceived += (_, line) => Read(node, line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    private void Read(int node, string? line)
    {
        switch (line?.Split(' '))
        {
            case [">", var verb, var name, var token, var instance, var time, var isHeld]:
                Resource.Write(node, name, long.Parse(token), int.Parse(instance), long.Parse(time), bool.Parse(isHeld), verb == "stop");
                break;
            case [">", var what, var number]:
                _reports[(node, what)] = int.Parse(number);
                break;
            case not null when line.Length > 0 && !line.StartsWith("   at ", StringComparison.Ordinal):
                _log.Enqueue($"{_clock.Elapsed.TotalSeconds:0.0} s, node {node}: {line}");
                break;
        }
    }
}
