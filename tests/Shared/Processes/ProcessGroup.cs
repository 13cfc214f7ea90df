using System.Collections.Concurrent;
using System.Diagnostics;
using Xunit.Abstractions;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>
/// The processes of a cluster by node ID, with their ports and folders. Disposing kills them, and writes the end of their common log to
/// the test's output, which is shown if the test fails.
/// </summary>
/// <param name="output">Null if the group only provides ports and folders, and a program under test launches the nodes.</param>
internal class ProcessGroup(ITestOutputHelper? output) : IDisposable
{
    private const int LinesPerNode = 200;

    private readonly ConcurrentDictionary<(int Node, string Purpose), int> _ports = new();
    private readonly ConcurrentQueue<(int Node, TestProcess Process)> _runs = new();
    private readonly ConcurrentQueue<(TimeSpan Time, int Node, string Line)> _log = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public TemporaryFolder Folder { get; } = new();

    /// <summary>The name of this machine in the addresses of the nodes.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>Gets each line that a node prints, on any thread, and returns true to keep it out of the log.</summary>
    public Func<int, string, bool>? Intercept { get; init; }

    /// <summary>What all nodes have printed, in all their runs.</summary>
    public IEnumerable<string> Lines => _log.Select(entry => entry.Line);

    /// <summary>The node's latest process.</summary>
    public TestProcess this[int node] => RunsOf(node).Last();

    public IEnumerable<TestProcess> RunsOf(int node) => _runs.Where(run => run.Node == node).Select(run => run.Process);

    public IEnumerable<string> LinesOf(int node) => _log.Where(entry => entry.Node == node).Select(entry => entry.Line);

    /// <summary>A free port, which the node keeps across restarts.</summary>
    public int PortOf(int node, string purpose = "peers") => _ports.GetOrAdd((node, purpose), _ => FreePort.Next());

    /// <summary>Where the node listens for its peers.</summary>
    public string AddressOf(int node) => $"{Host}:{PortOf(node)}";

    public string DataOf(int node) => Folder.File($"data{node}");

    /// <summary>The node's working folder. Its data is elsewhere, because a .NET host watches this folder for changes.</summary>
    public string FolderOf(int node) => Directory.CreateDirectory(Folder.File($"app{node}")).FullName;

    /// <summary>The arguments that give a hosted application its node ID, its data folder and the list of nodes.</summary>
    public string[] RaftArguments(int node, IEnumerable<int> nodes) =>
        [$"--Raft:NodeId={node}", $"--Raft:DataPath={DataOf(node)}", .. NodeList(nodes)];

    public string[] NodeList(IEnumerable<int> nodes) => [.. nodes.Select(node => $"--Raft:Nodes:{node}={AddressOf(node)}")];

    public TestProcess Start(int node, TestProgram program)
    {
        Log(node, "--- starting");
        TestProcess process = program.In(program.Folder ?? FolderOf(node)).Start(line =>
        {
            if (Intercept?.Invoke(node, line) != true)
            {
                Log(node, line);
            }
        });
        _runs.Enqueue((node, process));
        return process;
    }

    /// <summary>As kill -9, of all these nodes at once.</summary>
    public Task KillAsync(params int[] nodes) => Task.WhenAll(nodes.Select(node =>
    {
        Log(node, "--- kill -9");
        return this[node].KillAsync();
    }));

    /// <summary>Waits for a line of the node that contains the text, and returns it.</summary>
    public async Task<string> LoggedAsync(int node, string text) => (await Poll.UntilAsync(
        () => Task.FromResult(LinesOf(node).FirstOrDefault(line => line.Contains(text, StringComparison.Ordinal))),
        line => line is not null,
        what: $"node {node} logs '{text}'",
        hasProgressed: WatchProgressOf(node)))!;

    /// <summary>Writes a step of the test to its output, with the time of the log.</summary>
    public void Note(string step) => output?.WriteLine($"{_clock.Elapsed.TotalSeconds,5:0.0} s  {step}");

    public virtual void Dispose()
    {
        foreach ((_, TestProcess process) in _runs)
        {
            process.Dispose();
        }

        output?.WriteLine(string.Join('\n', _log
            .GroupBy(entry => entry.Node, (_, entries) => entries.TakeLast(LinesPerNode))
            .SelectMany(entries => entries)
            .OrderBy(entry => entry.Time)
            .Select(entry => $"{entry.Time.TotalSeconds,5:0.0} s  node {entry.Node}: {entry.Line}")));
        Folder.Dispose();
    }

    /// <summary>See <see cref="TestProcess.WatchProgress"/>. Null if this group has not started the node.</summary>
    protected Func<bool>? WatchProgressOf(int node) => RunsOf(node).LastOrDefault()?.WatchProgress();

    private void Log(int node, string line) => _log.Enqueue((_clock.Elapsed, node, line));
}
