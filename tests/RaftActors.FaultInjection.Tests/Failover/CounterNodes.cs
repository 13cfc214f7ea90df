using System.Globalization;
using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Failover;

/// <summary>Three processes of the README's program with its default settings, whose syncs can be delayed.</summary>
internal sealed class CounterNodes(ITestOutputHelper output) : WebProcesses(output)
{
    public static readonly int[] All = [1, 2, 3];

    private static readonly string SlowDisk = Path.Combine(Repository.Root, "tests", "Shared", "SlowDisk");
    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    private string Library => Folder.File("slow_disk.so");

    public async Task StartAllAsync()
    {
        string source = Path.Combine(SlowDisk, "slow_disk.c");
        (await new TestProgram(SlowDiskFactAttribute.Compiler, "-shared", "-fPIC", "-o", Library, source).RunAsync()).MustBe(0);
        Array.ForEach(All, Start);
    }

    public void Start(int node)
    {
        string program = Path.Combine(Repository.Root, "examples", "StateMachines", "WebCounter", BuildOutput, "WebCounter.dll");
        Start(node, Application(node, program, RaftArguments(node, All))
            .With("RaftDashboard__AllowLocal", "true")
            .With("DOTNET_STARTUP_HOOKS", Path.Combine(SlowDisk, BuildOutput, "SlowDisk.dll"))
            .With("SLOW_DISK_LIBRARY", Library)
            .With("SLOW_DISK_DELAY", Folder.File($"delay{node}"))
            .With("SLOW_DISK_COUNT", Folder.File($"delayed{node}")));
    }

    /// <summary>Returns when a sync of that node waits.</summary>
    public Task DelaySyncsAsync(int node, TimeSpan delay)
    {
        File.Delete(Folder.File($"delayed{node}"));
        File.WriteAllText(Folder.File($"delay{node}"), delay.TotalMilliseconds.ToString(CultureInfo.InvariantCulture));
        return Poll.UntilAsync(() => File.Exists(Folder.File($"delayed{node}")));
    }

    public void RepairDisk(int node) => File.Delete(Folder.File($"delay{node}"));

    /// <summary>As the dashboard of node 1 shows it.</summary>
    public async Task<int> LeaderAsync()
    {
        using CancellationTokenSource limit = new(Poll.Limit);
        await using Stream events = await Http.GetStreamAsync(UrlOf(1, "/raft/events"), limit.Token);
        return await SseParser.Create(events).EnumerateAsync(limit.Token)
            .Select(item => (int?)JsonNode.Parse(item.Data)!["streams"]!.AsArray().FirstOrDefault()?["leader"] ?? 0)
            .FirstAsync(leader => leader > 0, limit.Token);
    }
}
