using System.Text.Json;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Membership;

/// <summary>Up to three processes of the README's counter, each with an appsettings.json of its own and default timings.</summary>
internal sealed class CounterProcesses(ITestOutputHelper output) : WebProcesses(output)
{
    public void Start(int node, int[] listed, int? dataOf = null, bool join = false, bool waitForAll = false)
    {
        File.WriteAllText(Path.Combine(FolderOf(node), "appsettings.json"), JsonSerializer.Serialize(new
        {
            Raft = new
            {
                NodeId = node,
                Nodes = listed.ToDictionary(n => n, AddressOf),
                DataPath = DataOf(dataOf ?? node),
                Join = join,
                WaitForAllFounders = waitForAll,
            },
        }));
        Start(node, Application(node, "WebCounter.dll"));
    }
}
