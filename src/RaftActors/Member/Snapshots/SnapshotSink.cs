using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// The one way to store a snapshot, whether it comes from the state machine, a peer or a backup: block after block, then the header. One
/// call at a time. After a failure, only <see cref="DiscardAsync"/> may follow.
/// </summary>
internal sealed class SnapshotSink(SnapshotStorage storage, LogIndex snapshot)
{
    private readonly List<int> _blocks = [];
    private long? _keepFree;

    /// <summary>About how large it will be; 0 if that is not known. If that does not fit, the first block fails.</summary>
    public long ExpectedBytes { get; set; }

    /// <summary>How many blocks were given to the store.</summary>
    public int Blocks => _blocks.Count;

    /// <summary>Of everything so far.</summary>
    public uint Checksum { get; private set; }

    public async Task AppendAsync(ReadOnlyMemory<byte> data)
    {
        if (storage.Disk is { } disk)
        {
            long bytes = Blocks == 0 && !storage.Compresses ? Math.Max(ExpectedBytes, data.Length) : data.Length;
            _keepFree = await Task.Run(() => disk.Require(bytes, _keepFree)).ConfigureAwait(false);
        }

        if (Blocks == 0)
        {
            await storage.BeginAsync(snapshot).ConfigureAwait(false);
        }
        else if (Blocks == SnapshotStorage.MaxBlocks)
        {
            throw new SnapshotUnusableException($"the snapshot has more than {Blocks} blocks; raise snapshot-block-bytes");
        }

        Checksum = Crc32C.Compute(data.Span, Checksum);
        _blocks.Add(data.Length);
        await storage.SaveBlockAsync(snapshot, Blocks - 1, new StoredSnapshotBlock(data, Crc32C.Compute(data.Span))).ConfigureAwait(false);
    }

    /// <summary>The header that <see cref="CompleteAsync"/> would store now.</summary>
    public StoredSnapshotHeader HeaderFor(SnapshotInfo info) => new(info, Checksum, _blocks);

    /// <summary>Stores the header: from here on the snapshot exists.</summary>
    public async Task<StoredSnapshotHeader> CompleteAsync(SnapshotInfo info)
    {
        StoredSnapshotHeader header = HeaderFor(info);
        await storage.SaveHeaderAsync(header).ConfigureAwait(false);
        return header;
    }

    /// <summary>Deletes what was stored, which may be what fills the disk.</summary>
    public Task DiscardAsync() => storage.DeleteAsync(snapshot, Blocks);
}
