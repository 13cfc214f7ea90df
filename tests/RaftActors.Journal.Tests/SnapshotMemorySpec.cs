using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A snapshot is never in memory as a whole: not when it is taken, and not when it is loaded.</summary>
[Collection(Alone.Name)]
public sealed class SnapshotMemorySpec : IDisposable
{
    private const int PieceBytes = 256 * 1024;
    private const int Pieces = 800;

    private const long MostHeld = Pieces * (long)PieceBytes / 2;

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_state_of_200_megabytes_must_be_saved_and_loaded_with_less_than_half_of_it_on_the_heap()
    {
        Config plugins = ConfigurationFactory.ParseString("raft-actors.snapshot-store.file.fsync = off").WithFallback(Plugins.Config(_folder.Path));
        LargeState saved = new();
        await using (OneNode node = await OneNode.StartAsync(plugins, () => saved))
        {
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
        }

        LargeState loaded = new();
        await using OneNode again = await OneNode.StartAsync(plugins, () => loaded);
        Assert.Equal((Pieces, Pieces), (saved.Done, loaded.Done));
        Assert.InRange(saved.MostHeld, long.MinValue + 1, MostHeld);
        Assert.InRange(loaded.MostHeld, long.MinValue + 1, MostHeld);
    }

    /// <summary>Makes its state while it writes it, and looks at the heap now and then.</summary>
    private sealed class LargeState : IStateMachine
    {
        private readonly byte[] _piece = new byte[PieceBytes];

        // Pools keep what earlier tests had.
        private readonly long _heldBefore = GC.GetTotalMemory(forceFullCollection: true);

        public int Done { get; private set; }

        /// <summary>More than before; nothing has been seen while it is the least number.</summary>
        public long MostHeld { get; private set; } = long.MinValue;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            while (Done < Pieces)
            {
                await destination.WriteAsync(_piece, cancellationToken);
                Look();
            }
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            while (await source.ReadAtLeastAsync(_piece, PieceBytes, throwOnEndOfStream: false, cancellationToken) == PieceBytes)
            {
                Look();
            }
        }

        private void Look()
        {
            if (++Done % (Pieces / 4) == 0)
            {
                MostHeld = Math.Max(MostHeld, GC.GetTotalMemory(forceFullCollection: true) - _heldBefore);
            }
        }
    }
}
