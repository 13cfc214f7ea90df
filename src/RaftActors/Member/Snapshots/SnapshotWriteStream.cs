using RaftActors.Internal.Scheduling;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// What a state machine writes its snapshot to. Full blocks go to the snapshot store as they come, and asynchronous writes wait for it; what is written synchronously waits in memory for
/// the next asynchronous call.
/// </summary>
internal sealed class SnapshotWriteStream(SnapshotStorage storage, LogIndex snapshot, int blockBytes) : Stream
{
    private readonly Queue<byte[]> _full = new();
    private byte[] _block = new byte[blockBytes];
    private int _used;
    private long _length;
    private Exception? _failure;
    private IEnumerable<ReadOnlyMemory<byte>>? _prefix;

    public SnapshotSink Sink { get; } = new(storage, snapshot);

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _length;

    public override long Position
    {
        get => _length;
        set => throw new NotSupportedException();
    }

    /// <summary>
    /// Puts bytes before all that is written. They are enumerated when the first block is stored, off the actors' threads, and do not count
    /// for <see cref="Length"/>.
    /// </summary>
    public void Prepend(IEnumerable<ReadOnlyMemory<byte>> prefix) => _prefix = prefix;

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        _length += buffer.Length;
        Fill(buffer);
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        cancellationToken.ThrowIfCancellationRequested();
        await StoreFullAsync().ConfigureAwait(false);
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => StoreFullAsync();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>Stores the rest, and then the header: from here on the snapshot exists.</summary>
    public async Task<StoredSnapshotHeader> CompleteAsync(SnapshotInfo info)
    {
        await StoreFullAsync(isLast: true).ConfigureAwait(false);
        if (_used > 0)
        {
            _full.Enqueue(_block[.._used]);
            _used = 0;
        }

        await StoreFullAsync().ConfigureAwait(false);
        return await Sink.CompleteAsync(info).ConfigureAwait(false);
    }

    private void Fill(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int taken = Math.Min(buffer.Length, _block.Length - _used);
            buffer[..taken].CopyTo(_block.AsSpan(_used));
            buffer = buffer[taken..];
            _used += taken;
            if (_used == _block.Length)
            {
                _full.Enqueue(_block);
                _block = GC.AllocateUninitializedArray<byte>(blockBytes);
                _used = 0;
            }
        }
    }

    private async Task StoreFullAsync(bool isLast = false)
    {
        if (_failure is { } before)
        {
            // A state machine may go on all the same; what it writes then must not become a snapshot that lacks a part.
            throw new SnapshotUnusableException($"a part of it could not be stored: {before.Message}", before);
        }

        try
        {
            if (_prefix is { } prefix && (isLast || _full.Count > 0))
            {
                _prefix = null;
                await StoreWithPrefixAsync(prefix).ConfigureAwait(false);
            }

            while (_full.TryDequeue(out byte[]? block))
            {
                await Sink.AppendAsync(block).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
    }

    /// <summary>What was written so far is cut into blocks again, so that all but the last are full.</summary>
    private async Task StoreWithPrefixAsync(IEnumerable<ReadOnlyMemory<byte>> prefix)
    {
        await WorkScheduler.LeaveActorThread();
        Queue<byte[]> written = new([.. _full, _block[.._used]]);
        _full.Clear();
        _used = 0;
        foreach (ReadOnlyMemory<byte> piece in prefix)
        {
            Fill(piece.Span);
            await StoreFullAsync().ConfigureAwait(false);
        }

        while (written.TryDequeue(out byte[]? block))
        {
            Fill(block);
            await StoreFullAsync().ConfigureAwait(false);
        }
    }
}
