using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// The one way to read through a snapshot: for the state machine, a peer or a backup. It loads the next blocks while one is being used,
/// because asking the store takes longer than the disk does. Not thread-safe.
/// </summary>
/// <param name="storage">Where the blocks are.</param>
/// <param name="header">The snapshot.</param>
/// <param name="window">How many blocks may be loaded at a time, including the one that is asked for.</param>
internal sealed class SnapshotSource(SnapshotStorage storage, StoredSnapshotHeader header, int window = 4)
{
    private const int WindowBytes = 2 << 20;

    private readonly Queue<Task<StoredSnapshotBlock>> _loading = new();
    private int _next;

    public StoredSnapshotHeader Header => header;

    /// <exception cref="SnapshotUnusableException">There is no such block, or it cannot be read.</exception>
    public Task<StoredSnapshotBlock> ReadAsync(int block)
    {
        if (block != _next)
        {
            _loading.Clear();
        }

        for (int ahead = block + _loading.Count; ahead == block || FitsInWindow(ahead); ahead++)
        {
            _loading.Enqueue(LoadAsync(ahead));
        }

        _next = block + 1;
        return _loading.Dequeue();
    }

    /// <summary>Passes on every block, and then compares the checksum of the whole.</summary>
    /// <exception cref="SnapshotUnusableException">The snapshot is incomplete or damaged.</exception>
    public async Task CopyAsync(Func<ReadOnlyMemory<byte>, Task> write, CancellationToken cancellation)
    {
        uint checksum = 0;
        for (int block = 0; block < header.Blocks.Count; block++)
        {
            ReadOnlyMemory<byte> data = (await ReadAsync(block).WaitAsync(cancellation).ConfigureAwait(false)).Data;
            checksum = Crc32C.Compute(data.Span, checksum);
            await write(data).ConfigureAwait(false);
        }

        if (checksum != header.Checksum)
        {
            throw new SnapshotUnusableException($"snapshot {header.Info.Last.Index} has a wrong checksum");
        }
    }

    private bool FitsInWindow(int block) =>
        (uint)block < header.Blocks.Count && _loading.Count < Math.Min(window, Math.Max(2, WindowBytes / header.Blocks[block]));

    private Task<StoredSnapshotBlock> LoadAsync(int block)
    {
        // Perhaps nobody will ask for it, and its failure must not become an unobserved exception.
        Task<StoredSnapshotBlock> loading = storage.LoadBlockAsync(header, block);
        _ = loading.ContinueWith(
            static b => b.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        return loading;
    }
}
