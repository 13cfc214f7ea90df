using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A snapshot that cannot be finished gives its room back: at once when the disk is full, at the next start when the node ended in the middle.</summary>
public sealed class SnapshotRoomSpec : IDisposable
{
    private const int Block = 512 * 1024;

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [SmallDiskTheory]
    [InlineData(RaftJournal.SnapshotStorePluginId)]
    [InlineData("akka.persistence.snapshot-store.local")]
    public async Task A_snapshot_that_does_not_fit_must_name_the_disk_and_leave_nothing_on_it(string store)
    {
        using SmallDisk disk = new(4 * Block / 1024);
        State state = new() { Blocks = 6 };
        await using OneNode node = await OneNode.StartAsync(PluginsOf(store, disk.Path), () => state);
        Assert.IsType<ProposalCommitted>(await node.WriteAsync());
        SnapshotFailed failed = Assert.IsType<SnapshotFailed>(await node.Stream.TakeSnapshotAsync());
        Assert.Contains("the disk is full", failed.Reason, StringComparison.Ordinal);
        await node.UntilAsync("nothing is left", _ => FilesIn(disk.Path) == 0);

        // One that fits goes through, without anybody having cleaned up.
        state.Blocks = 2;
        Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
    }

    [Theory]
    [InlineData(RaftJournal.SnapshotStorePluginId)]
    [InlineData("akka.persistence.snapshot-store.local")]
    public async Task What_an_end_in_the_middle_has_left_must_be_gone_after_the_next_start(string store)
    {
        string snapshots = Path.Combine(_folder.Path, "snapshots");
        State stuck = new() { Blocks = 3, Stuck = true };
        await using (OneNode node = await OneNode.StartAsync(PluginsOf(store, snapshots), () => stuck))
        {
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
            _ = node.Stream.TakeSnapshotAsync();
            await stuck.Written.Task.WaitAsync(TimeSpan.FromSeconds(60));
        }

        Assert.Equal(3, FilesIn(snapshots));
        await using OneNode again = await OneNode.StartAsync(PluginsOf(store, snapshots), () => new State { Blocks = 1 });
        await again.UntilAsync("nothing is left", _ => FilesIn(snapshots) == 0);
        Assert.IsType<SnapshotCompleted>(await again.Stream.TakeSnapshotAsync());
    }

    // Without a state-directory, the node records its crashes in the same folder.
    private static int FilesIn(string folder) =>
        Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Count(file => Path.GetFileName(file) != "crashes-1");

    private Config PluginsOf(string store, string snapshots) => ConfigurationFactory.ParseString($$"""
        akka.persistence.snapshot-store { plugin = "{{store}}", local.dir = {{TestHocon.Quote(snapshots)}} }
        raft-actors.snapshot-store.file.directory = {{TestHocon.Quote(snapshots)}}
        raft-actors.stream-defaults.snapshot-block-bytes = {{Block}}b
        """).WithFallback(Plugins.Config(_folder.Path));

    /// <summary>So many blocks, whatever is applied.</summary>
    private sealed class State : IStateMachine
    {
        public int Blocks { get; set; }

        public bool Stuck { get; init; }

        public TaskCompletionSource Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            // One byte more than whole blocks: the last of them is on disk when the write has ended.
            await destination.WriteAsync(new byte[(Blocks * Block) + 1], CancellationToken.None);
            Written.TrySetResult();
            if (Stuck)
            {
                await Task.Delay(Timeout.Infinite, CancellationToken.None);
            }
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) => await source.CopyToAsync(Stream.Null, cancellationToken);
    }
}
