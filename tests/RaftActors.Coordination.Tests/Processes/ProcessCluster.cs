using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Processes;

/// <summary>Processes of <see cref="ClusterProgram"/> behind links that can be cut, and the resource that they write to.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    private readonly ProcessGroup _processes;
    private readonly Dictionary<int, (int Public, int Own)> _ports;
    private readonly ConcurrentDictionary<(int Node, string What), int> _reports = new();
    private readonly PeerLinks _links;

    public ProcessCluster(int nodes, ITestOutputHelper output)
    {
        _processes = new ProcessGroup(output) { Intercept = Read };
        _ports = Enumerable.Range(1, nodes).ToDictionary(node => node, node => (_processes.PortOf(node), _processes.PortOf(node, "own")));
        _links = new PeerLinks(_ports);
        _links.Open();
    }

    public FencedResource Resource { get; } = new();

    public TimeSpan LeaseTimeout { get; init; } = TimeSpan.FromSeconds(9);

    public int SingletonNode => Resource.Current.Single(hold => hold.Name == "billing").Node;

    public TestProcess this[int node] => _processes[node];

    public void StartWithVotersInside() => StartApplications(node => _processes.RaftArguments(node, _ports.Keys));

    /// <summary>The voters run config/locks, on free ports. Their IDs in the log are negative.</summary>
    public void StartWithThreeRaftActorsNodes()
    {
        int[] ports = [_processes.PortOf(-1), _processes.PortOf(-2), _processes.PortOf(-3)];
        for (int id = 1; id <= ports.Length; id++)
        {
            File.WriteAllText(Path.Combine(_processes.FolderOf(-id), "voter.conf"), $$"""
                include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "locks", $"node{id}.conf"))}}
                raft-actors.nodes { 1 = "127.0.0.1:{{ports[0]}}", 2 = "127.0.0.1:{{ports[1]}}", 3 = "127.0.0.1:{{ports[2]}}" }
                akka.remote.dot-netty.tcp.port = {{ports[id - 1]}}
                """);
            _processes.Start(-id, Tool.Program("node", "--config", "voter.conf"));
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
        await Poll.UntilAsync(condition, what: what);
        _processes.Note(what);
    }

    /// <returns>How many of the nodes had the split brain resolver's lease.</returns>
    public async Task<int> ReleaseResolverLeaseAsync(IReadOnlyList<int> nodes)
    {
        string command = $"release-{Guid.NewGuid()}";
        foreach (int node in nodes)
        {
            await _processes[node].TypeAsync(command + '\n');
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

    public Task KillVoterAsync(int id) => _processes.KillAsync(-id);

    public bool HasExited(int node) => _processes[node].HasExited;

    public async ValueTask DisposeAsync()
    {
        _processes.Dispose();
        await _links.DisposeAsync();
        _processes.Note(string.Join('\n', Resource.Holds.Select(hold => hold.ToString())));
    }

    private void StartApplications(Func<int, string[]> settings)
    {
        foreach ((int node, (int open, int own)) in _ports)
        {
            _processes.Start(node, TestProgram.Dotnet("RaftActors.Coordination.Tests.dll",
            [
                $"Port={own}", $"PublicPort={open}", $"Seed={_ports[1].Public}", $"Members={_ports.Count}",
                $"Lease:Timeout={LeaseTimeout}", "Lease:OperationTimeout=00:00:06", .. settings(node),
            ]));
        }
    }

    private bool Read(int node, string line)
    {
        switch (line.Split(' '))
        {
            case [">", var verb, var name, var token, var instance, var time, var isHeld]:
                Resource.Write(node, name, long.Parse(token), int.Parse(instance), long.Parse(time), bool.Parse(isHeld), verb == "stop");
                return true;
            case [">", var what, var number]:
                _reports[(node, what)] = int.Parse(number);
                return true;
            default:
                return line.Length == 0 || line.StartsWith("   at ", StringComparison.Ordinal);
        }
    }
}
