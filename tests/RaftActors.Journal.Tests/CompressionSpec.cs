using System.Globalization;
using Akka.Configuration;
using RaftActors.Protocol;

namespace RaftActors.Journal.Tests;

/// <summary>Compressed entries and snapshots on disk and between nodes, beside nodes that have it off.</summary>
[Trait("Tier", "Quick")]
public sealed class CompressionSpec : IDisposable
{
    private const int Entries = 10;
    private const int EntryBytes = 2_000_000;
    private const int StateBytes = 4_000_000;

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Twenty_megabytes_of_zeros_must_take_a_small_part_of_that_and_be_there_whatever_the_setting_is_later()
    {
        string[] algorithms = ["lz4", "zstd", "off"];
        await using ThreeNodes cluster = new(node => With(algorithms[node - 1], FolderOf(node)));
        RaftStream leader = await cluster.StartAsync();
        for (int i = 0; i < Entries; i++)
        {
            Assert.IsType<ProposalCommitted>(await leader.ProposeAsync(new byte[EntryBytes]));
        }

        long sent = cluster.BytesSent;
        ulong hash = await cluster.HashAndStopAsync(leader);
        Assert.InRange(FilesIn(FolderOf(1)), 1, Entries * EntryBytes / 5);
        Assert.InRange(FilesIn(FolderOf(2)), 1, Entries * EntryBytes / 5);
        Assert.InRange(FilesIn(FolderOf(3)), Entries * EntryBytes, long.MaxValue);
        if (leader.NodeId.Value != 3)
        {
            Assert.InRange(sent, 1, Entries * EntryBytes / 20);
        }

        algorithms = ["off", "off", "zstd"];
        Assert.Equal(hash, await cluster.StartAndHashAsync());
    }

    [Theory]
    [InlineData("lz4", "off")]
    [InlineData("off", "zstd")]
    public async Task A_snapshot_must_be_loaded_whatever_the_setting_was_when_it_was_taken(string before, string after)
    {
        await using (OneNode node = await OneNode.StartAsync(With(before, _folder.Path), () => new Zeros()))
        {
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
        }

        long stored = FilesIn(Path.Combine(_folder.Path, "snapshots"));
        Assert.InRange(stored, before == "off" ? StateBytes : 1, before == "off" ? long.MaxValue : StateBytes / 20);
        Zeros loaded = new();
        await using OneNode again = await OneNode.StartAsync(With(after, _folder.Path), () => loaded);
        Assert.Equal(StateBytes, loaded.Loaded);
    }

    private static Config With(string algorithm, string folder) =>
        ConfigurationFactory.ParseString($"raft-actors.stream-defaults.compression = {algorithm}").WithFallback(Plugins.Config(folder));

    private static long FilesIn(string folder) => new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);

    private string FolderOf(int node) => Path.Combine(_folder.Path, node.ToString(CultureInfo.InvariantCulture));

    private sealed class Zeros : IStateMachine
    {
        public long Loaded { get; private set; }

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(new byte[StateBytes], cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] buffer = new byte[64 * 1024];
            for (int read; (read = await source.ReadAsync(buffer, cancellationToken)) > 0;)
            {
                Assert.Equal(-1, buffer.AsSpan(0, read).IndexOfAnyExcept((byte)0));
                Loaded += read;
            }
        }
    }
}
