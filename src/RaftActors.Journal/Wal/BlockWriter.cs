using System.Runtime.InteropServices;
using RaftActors.Journal.Storage;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Appends batches to a segment with direct I/O, past the page cache. Direct I/O takes only whole blocks, so the partial block at the end
/// of the log is kept in memory, and written again with the next batch, as the page cache does with its pages. One thread at a time.
/// </summary>
internal sealed unsafe class BlockWriter : IDisposable
{
    /// <summary>The alignment in bytes that direct I/O needs for file offsets, lengths and the buffer's address.</summary>
    public const int Block = 4096;

    /// <summary>
    /// The largest batch, in bytes, that is written with direct I/O: the default of <c>max-batch-bytes</c>. Up to here, one copy into the
    /// aligned buffer is cheaper than pages of the cache. For larger batches, the buffer would cost more than it saves.
    /// </summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>
    /// The block-aligned native buffer in which a write is assembled. Between writes it begins with the log's last, partial block.
    /// </summary>
    private byte* _buffer;

    /// <summary>The size of the native <see cref="_buffer"/> in bytes; 0 while there is none.</summary>
    private int _capacity;

    /// <summary>
    /// The file of <see cref="_segment"/>, opened a second time for direct I/O; null if none is open, or it cannot be opened so.
    /// </summary>
    private IBlockFile? _file;

    /// <summary>The segment for which <see cref="_file"/> was last opened. A write to another segment opens that one's file.</summary>
    private Segment? _segment;

    /// <summary>
    /// The segment offset at which the partial block that is kept in <see cref="_buffer"/> ends; 0 if none is kept. Unless it equals the
    /// segment's end, the next write first reads that block from the file.
    /// </summary>
    private int _keptEnd;

    /// <summary>True once a direct write has succeeded. From then on, an error is a disk failure, and no sign of missing support.</summary>
    private bool _hasWritten;

    /// <summary>
    /// True once the file system has refused direct I/O, or this writer is disposed. <see cref="TryWrite"/> then always declines.
    /// </summary>
    private bool _isDisabled;

    /// <summary>
    /// Writes a batch to the end of the segment with direct I/O, padded with zeroes to whole blocks. The caller syncs the file. A disk
    /// error throws.
    /// </summary>
    /// <param name="segment">The segment to append to.</param>
    /// <param name="slices">The bytes of the batch, in order.</param>
    /// <param name="length">Their total length.</param>
    /// <returns>
    /// False if direct I/O cannot be used for this batch. Nothing was written then, and the caller uses an ordinary write.
    /// </returns>
    public bool TryWrite(Segment segment, List<ReadOnlyMemory<byte>> slices, int length)
    {
        if (_isDisabled || length > MaxBytes || !TryOpen(segment))
        {
            return false;
        }

        // The write begins at the block boundary before the segment's end, and repeats the `head` bytes that this block already has.
        int start = segment.End & -Block;
        int head = segment.End - start;
        int alignedLength = (head + length + Block - 1) & -Block;
        if (start + (long)alignedLength > segment.Header.Capacity)
        {
            return false;
        }

        Grow(alignedLength);
        bool mustReadHead = head > 0 && _keptEnd != segment.End;
        if (mustReadHead && segment.File.Read(Bytes(0, head), start) < head)
        {
            return false;
        }

        int at = head;
        for (int i = 0; i < slices.Count; i++)
        {
            slices[i].Span.CopyTo(Bytes(at, slices[i].Length));
            at += slices[i].Length;
        }

        Bytes(at, alignedLength - at).Clear();
        _keptEnd = 0;
        try
        {
            _file!.Write(Bytes(0, alignedLength), start);
        }
        catch (StorageException e) when (!_hasWritten && e.NotOffered)
        {
            // Some file systems open a file for direct I/O and then refuse to write. The caller writes the whole batch as usual.
            _isDisabled = true;
            CloseFile();
            return false;
        }

        _hasWritten = true;
        _keptEnd = start + at;
        KeepLastBlock(at);
        return true;
    }

    /// <summary>Closes the file and frees the native buffer. Later writes are declined.</summary>
    public void Dispose()
    {
        CloseFile();
        NativeMemory.AlignedFree(_buffer);
        _buffer = null;
        _capacity = 0;
        _isDisabled = true;
    }

    /// <summary>
    /// Opens the segment's file for direct I/O, unless that was already tried for this segment. False if it cannot be opened so.
    /// </summary>
    private bool TryOpen(Segment segment)
    {
        if (!ReferenceEquals(segment, _segment))
        {
            CloseFile();
            _file = segment.File.OpenBlocks();
            _segment = segment;
        }

        return _file is not null;
    }

    /// <summary>Closes the direct I/O handle of the current segment, and invalidates the block that was kept for it.</summary>
    private void CloseFile()
    {
        _file?.Dispose();
        _file = null;
        _segment = null;
        _keptEnd = 0;
    }

    /// <summary>
    /// Enlarges the native buffer to at least <paramref name="capacity"/> bytes, and preserves the kept block at its start.
    /// </summary>
    private void Grow(int capacity)
    {
        if (capacity > _capacity)
        {
            _capacity = Math.Max(capacity, Math.Max(64 * 1024, Math.Min(2 * _capacity, MaxBytes + Block)));
            byte* larger = (byte*)NativeMemory.AlignedAlloc((nuint)_capacity, Block);
            if (_buffer != null)
            {
                new ReadOnlySpan<byte>(_buffer, Block).CopyTo(new Span<byte>(larger, Block));
                NativeMemory.AlignedFree(_buffer);
            }

            _buffer = larger;
        }
    }

    /// <summary>Moves the last, partial block of the buffer's <paramref name="used"/> bytes to its start, for the next write.</summary>
    private void KeepLastBlock(int used)
    {
        int lastBlock = used & -Block;
        if (lastBlock > 0)
        {
            Bytes(lastBlock, used - lastBlock).CopyTo(Bytes(0, used - lastBlock));
        }
    }

    /// <summary>Returns a range of the native buffer as a span. The bounds are not checked.</summary>
    private Span<byte> Bytes(int from, int length) => new(_buffer + from, length);
}
