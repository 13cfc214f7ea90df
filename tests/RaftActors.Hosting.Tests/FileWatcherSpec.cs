using System.Collections.Concurrent;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>The host's watcher of appsettings.json, and the application's own.</summary>
[Trait("Tier", "Quick")]
public sealed class FileWatcherSpec
{
    private const string Advice = "also covers the data folder";

    [Theory]
    [InlineData("", true)]
    [InlineData("application", false)]
    public async Task Watchers_must_be_left_alone_and_a_watched_data_folder_reported(string settingsFolder, bool isReported)
    {
        using TemporaryFolder root = new();
        string settings = Path.Combine(Directory.CreateDirectory(root.File(settingsFolder)).FullName, "appsettings.json");
        await using HostCluster node = new(
            1,
            host => host.Configuration.AddJsonFile(settings, optional: true, reloadOnChange: true),
            akka => akka.WithRaftStream<Counter>("counter"))
        {
            Data = root.Path,
        };
        ConcurrentQueue<string> seen = new();
        using FileSystemWatcher own = new(root.Path) { IncludeSubdirectories = true, EnableRaisingEvents = true };
        own.Created += (_, e) => seen.Enqueue(e.FullPath);
        await node.StartAllAsync();
        await node.Counter(1).ProposeAsync(new Add(1));
        await node.Counter(1).Stream.TakeSnapshotAsync();

        // Repeated, because a watcher adds a new folder some time after it was created.
        string snapshots = Path.Combine(node.DataOf(1), "snapshots");
        await Poll.UntilAsync(() =>
        {
            Directory.CreateDirectory(Path.Combine(snapshots, $"mark-{Guid.NewGuid()}"));
            return seen.Any(path => path.StartsWith(Path.Combine(snapshots, "mark-"), StringComparison.Ordinal));
        });
        node.System(1).Log.Info("The end.");
        await node.LoggedAsync("The end.");

        Assert.Equal(isReported, node.HasLogged(Advice));
    }
}
