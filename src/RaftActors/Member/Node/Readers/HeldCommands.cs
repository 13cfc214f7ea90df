using System.Buffers.Binary;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>
/// The commands that a snapshot covers and a named reader still needs. A snapshot gets this section only on its way to another member or
/// into a backup, where there is no log before it. It lists the commands that took effect, and is read one chunk at a time. Thread-safe.
/// </summary>
/// <remarks>
/// Section 7, always the first. Little-endian: the index after which it starts 8, number of chunks 4, then for each chunk the last index
/// that it covers 8 and its size 4, then the chunks. A chunk has, for each command, the distance of its index from the start of the chunk
/// and the size of the entry as varints, then the entry. A gap in the log is two empty entries: at its first index, and at the entry that
/// ends it.
/// </remarks>
internal sealed class HeldCommands
{
    private const int HeadSize = 12;
    private const int RowSize = 12;

    private readonly PiecedBytes _content;
    private readonly List<long> _lasts = [];
    private readonly List<long> _offsets = [];

    private HeldCommands(PiecedBytes content, LogIndex after) => (_content, After) = (content, after);

    /// <summary>It has the commands after this index.</summary>
    public LogIndex After { get; }

    /// <summary>The start of the section, for chunks that follow each other without a gap.</summary>
    public static byte[] EncodeTable(IReadOnlyList<(LogIndex After, LogIndex Last, int Size)> chunks)
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        to.Write(chunks[0].After.Value);
        to.Write(chunks.Count);
        foreach ((_, LogIndex last, int size) in chunks)
        {
            to.Write(last.Value);
            to.Write(size);
        }

        return bytes.ToArray();
    }

    public static void WriteCommand(BinaryWriter chunk, LogIndex chunkAfter, LogIndex index, ReadOnlySpan<byte> entry)
    {
        chunk.Write7BitEncodedInt64(index.Value - chunkAfter.Value);
        chunk.Write7BitEncodedInt(entry.Length);
        chunk.Write(entry);
    }

    /// <summary>Without its gaps, the section would accept the positions of a lost history.</summary>
    public static void WriteGap(BinaryWriter chunk, LogIndex chunkAfter, EntryBatch gap)
    {
        WriteCommand(chunk, chunkAfter, gap.FirstIndex, []);
        WriteCommand(chunk, chunkAfter, gap.FirstEntryIndex, []);
    }

    /// <summary>What <see cref="ReadAsync"/> has found, in the form of a log. Subscriptions deliver no terms.</summary>
    public static List<EntryBatch> ToBatches(List<(LogIndex Index, byte[] Entry)> commands)
    {
        List<EntryBatch> batches = [];
        for (int i = 0; i < commands.Count; i++)
        {
            (LogIndex index, byte[] entry) = commands[i];
            batches.Add(entry.Length > 0
                ? EntryBatch.Create(new Term(1), index, [new(EntryKind.Normal, entry)])
                : EntryBatch.AfterGap(new Term(1), index, commands[++i].Index, new(EntryKind.NoOp, default)));
        }

        return batches;
    }

    /// <summary>Null if the snapshot has no such section.</summary>
    /// <exception cref="SnapshotUnusableException">There is no such snapshot, or it cannot be read.</exception>
    public static async Task<HeldCommands?> LoadAsync(SnapshotStorage storage, LogIndex snapshot)
    {
        StoredSnapshotHeader header = await storage.LoadHeaderAsync(snapshot).ConfigureAwait(false);
        return await LoadAsync(PiecedBytes.Of(storage, header)).ConfigureAwait(false);
    }

    /// <inheritdoc cref="LoadAsync(SnapshotStorage, LogIndex)"/>
    public static async Task<HeldCommands?> LoadAsync(PiecedBytes content)
    {
        if ((await SnapshotContent.MeasureAsync(content).ConfigureAwait(false)).Extension == 0)
        {
            return null;
        }

        const int Start = 2 * SnapshotContent.HeadSize;
        byte[] head = await content.ReadAsync(Start, HeadSize).ConfigureAwait(false);
        long size = (long)RowSize * BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(8));
        byte[] table = await content.ReadAsync(Start + HeadSize, size).ConfigureAwait(false);
        HeldCommands held = new(content, new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(head)));
        held._offsets.Add(Start + HeadSize + size);
        for (int row = 0; row < table.Length; row += RowSize)
        {
            held._lasts.Add(BinaryPrimitives.ReadInt64LittleEndian(table.AsSpan(row)));
            held._offsets.Add(held._offsets[^1] + BinaryPrimitives.ReadInt32LittleEndian(table.AsSpan(row + 8)));
        }

        return held;
    }

    /// <summary>The chunk that covers the index after a position, and its last index; null if there is none.</summary>
    public async Task<(List<(LogIndex Index, byte[] Entry)> Commands, LogIndex Last)?> ReadAsync(LogIndex position)
    {
        int chunk = _lasts.BinarySearch(position.Value) is var found && found < 0 ? ~found : found + 1;
        if (chunk == _lasts.Count)
        {
            return null;
        }

        byte[] bytes = await _content.ReadAsync(_offsets[chunk], _offsets[chunk + 1] - _offsets[chunk]).ConfigureAwait(false);
        long after = chunk == 0 ? After.Value : _lasts[chunk - 1];
        List<(LogIndex, byte[])> commands = [];
        using BinaryReader from = new(new MemoryStream(bytes));
        while (from.BaseStream.Position < bytes.Length)
        {
            commands.Add((new LogIndex(after + from.Read7BitEncodedInt64()), from.ReadBytes(from.Read7BitEncodedInt())));
        }

        return (commands, new LogIndex(_lasts[chunk]));
    }
}
