using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>Three processes of the README's program, started as it says.</summary>
internal static class ReadmeCounter
{
    /// <summary>They count together, and continue when one is killed.</summary>
    public static async Task MustCountTogetherAsync(string assembly, ITestOutputHelper output)
    {
        using WebProcesses servers = new(output) { Host = "localhost" };
        int[] nodes = [1, 2, 3];
        Array.ForEach(nodes, node => servers.Start(node, servers.Application(node, assembly, servers.RaftArguments(node, nodes))));
        await Task.WhenAll(nodes.Select(node => servers.GetAsync(node, "/health")));
        Assert.Equal(5, await servers.AddOnceAsync(1, 5));
        Assert.Equal(5, await servers.TotalAsync(3));

        await servers.KillAsync(1);
        Assert.Equal(12, await servers.AddOnceAsync(2, 7));
    }
}
