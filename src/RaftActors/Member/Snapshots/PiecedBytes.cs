using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>Bytes that are too many for memory, made of pieces that are loaded when they are read. Thread-safe once it is filled.</summary>
internal sealed class PiecedBytes
{
    private readonly List<long> _ends = [];
    private readonly List<Func<Task<ReadOnlyMemory<byte>>>> _loads = [];
    private volatile Loaded? _last;

    public long Length => _ends.Count == 0 ? 0 : _ends[^1];

    public static PiecedBytes Of(SnapshotStorage storage, StoredSnapshotHeader snapshot)
    {
        PiecedBytes content = new();
        content.Add(storage, snapshot, 0);
        return content;
    }

    public void Add(int length, Func<Task<ReadOnlyMemory<byte>>> load)
    {
        if (length > 0)
        {
            _ends.Add(Length + length);
            _loads.Add(load);
        }
    }

    /// <summary>Adds the content of a stored snapshot from an offset on.</summary>
    public void Add(SnapshotStorage storage, StoredSnapshotHeader snapshot, long offset)
    {
        foreach ((int block, int size) in snapshot.Blocks.Index())
        {
            int skip = (int)Math.Clamp(offset, 0, size);
            offset -= size;
            Add(size - skip, async () => (await storage.LoadBlockAsync(snapshot, block).ConfigureAwait(false)).Data[skip..]);
        }
    }

    /// <exception cref="SnapshotUnusableException">The range is outside of the content.</exception>
    public async Task<byte[]> ReadAsync(long offset, long count)
    {
        if (offset < 0 || count < 0 || count > Math.Min(Length - offset, Array.MaxLength))
        {
            throw new SnapshotUnusableException("the runtime's part of the snapshot is damaged");
        }

        byte[] bytes = new byte[count];
        int done = 0;
        for (int piece = _ends.BinarySearch(offset) is var found && found < 0 ? ~found : found + 1; done < count; piece++)
        {
            ReadOnlyMemory<byte> data = await LoadAsync(piece).ConfigureAwait(false);
            data = data[^(int)(_ends[piece] - offset - done)..];
            data = data[..Math.Min(data.Length, bytes.Length - done)];
            data.CopyTo(bytes.AsMemory(done));
            done += data.Length;
        }

        return bytes;
    }

    // Consecutive reads mostly share a piece.
    private Task<ReadOnlyMemory<byte>> LoadAsync(int piece) =>
        (_last is { Data.IsFaulted: false } last && last.Piece == piece ? last : _last = new(piece, _loads[piece]())).Data;

    private sealed record Loaded(int Piece, Task<ReadOnlyMemory<byte>> Data);
}
