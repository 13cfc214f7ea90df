using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// The one way to store a snapshot, whether it comes from the state machine, a peer or a backup: block after block, then the header. One
/// call at a time. After a failure, only <see cref="DiscardAsync"/> may follow.
/// </summary>
internal sealed class SnapshotSink(SnapshotStorage storage, LogIndex snapshot)
{
    /// <summary>How many blocks may be on their way to the store, so that it writes one while the next are made.</summary>
    public const int MaxSaving = 4;

    // A small snapshot gains nothing from that, and learns of a failure at once.
    private const int SingleBlocks = 8;

    private readonly List<int> _blocks = [];

    /// <summary>
    /// The block saves of this snapshot that have not been awaited yet, oldest first. Awaiting them limits how many are in flight, and
    /// surfaces their failures. The storage's own list cannot serve for that, because it includes other sinks' saves.
    /// </summary>
    private readonly Queue<Task> _saving = new();

    private long? _keepFree;

    /// <summary>About how large it will be; 0 if that is not known. If that does not fit, the first block fails.</summary>
    public long ExpectedBytes { get; set; }

    /// <summary>How many blocks were given to the store.</summary>
    public int Blocks => _blocks.Count;

    /// <summary>Of everything so far.</summary>
    public uint Checksum { get; private set; }

    /// <summary>The data must not change afterwards. If it cannot be stored, this call or a later one fails.</summary>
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
        _saving.Enqueue(storage.SaveBlockAsync(snapshot, Blocks - 1, new StoredSnapshotBlock(data, Crc32C.Compute(data.Span))));
        await AwaitSavesAsync(except: Blocks <= SingleBlocks ? 0 : MaxSaving - 1).ConfigureAwait(false);
    }

    /// <summary>The header that <see cref="CompleteAsync"/> would store now.</summary>
    public StoredSnapshotHeader HeaderFor(SnapshotInfo info) => new(info, Checksum, _blocks);

    /// <summary>Stores the header: from here on the snapshot exists.</summary>
    public async Task<StoredSnapshotHeader> CompleteAsync(SnapshotInfo info)
    {
        await AwaitSavesAsync(except: 0).ConfigureAwait(false);
        StoredSnapshotHeader header = HeaderFor(info);
        await storage.SaveHeaderAsync(header).ConfigureAwait(false);
        return header;
    }

    /// <summary>Deletes what was stored, which may be what fills the disk.</summary>
    public Task DiscardAsync() => storage.DeleteAsync(snapshot, Blocks);

    private async Task AwaitSavesAsync(int except)
    {
        while (_saving.Count > except)
        {
            await _saving.Dequeue().ConfigureAwait(false);
        }
    }
}
