namespace RaftActors.Persistence;

/// <summary>A block of a snapshot's content, as it is stored in the snapshot store.</summary>
internal sealed class StoredSnapshotBlock
{
    internal StoredSnapshotBlock(ReadOnlyMemory<byte> data, uint checksum)
    {
        Data = data;
        Checksum = checksum;
    }

    /// <summary>The bytes.</summary>
    public ReadOnlyMemory<byte> Data { get; }

    /// <summary>CRC32C of <see cref="Data"/>.</summary>
    public uint Checksum { get; }

    /// <summary>What is stored in place of the bytes; null when they are stored as they are.</summary>
    internal byte[]? Compressed { get; init; }
}

/// <summary>What a snapshot covers, and which blocks it consists of. Written last: a snapshot without it does not exist.</summary>
internal sealed class StoredSnapshotHeader
{
    internal StoredSnapshotHeader(SnapshotInfo info, uint checksum, IReadOnlyList<int> blocks)
    {
        Info = info;
        Checksum = checksum;
        Blocks = blocks;
        TotalSize = blocks.Sum(b => (long)b);
    }

    /// <summary>What the snapshot covers.</summary>
    public SnapshotInfo Info { get; }

    /// <summary>CRC32C of the whole content.</summary>
    public uint Checksum { get; }

    /// <summary>The sizes of the blocks, in order.</summary>
    public IReadOnlyList<int> Blocks { get; }

    /// <summary>The size of the whole content.</summary>
    public long TotalSize { get; }

    /// <summary>Names the content: the same on every member that has the same bytes.</summary>
    internal ulong Id => ((ulong)Checksum << 32) | (uint)TotalSize;
}

/// <summary>The log is compacted up to a snapshot; see <see cref="LogCompacted"/>.</summary>
internal sealed class JournaledCompaction : JournaledEvent
{
    internal JournaledCompaction(LogCompacted compaction) => Compaction = compaction;

    /// <summary>The event.</summary>
    public LogCompacted Compaction { get; }

    internal override RaftEvent Content => Compaction;

    /// <inheritdoc/>
    public override string ToString() => Compaction.ToString();
}
