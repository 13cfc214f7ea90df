using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Writes the records of a <see cref="BackupFormat"/> file. Each call waits while the reader is behind.</summary>
internal sealed class BackupWriter
{
    /// <summary>The most bytes of a snapshot in one record, so that a reader needs only a small buffer.</summary>
    private const int MaxSnapshotRecordBytes = 512 * 1024;

    /// <summary>The pipe that receives the backup's bytes. Flushing it waits while its reader is behind.</summary>
    private readonly PipeWriter _to;

    private readonly CancellationToken _cancellation;

    /// <summary>The running CRC-32C of the backup so far. Each stored checksum continues the one before it.</summary>
    private uint _checksum;

    /// <summary>
    /// The running checksum before the current stream's first record, from which it continues if that stream is discarded.
    /// </summary>
    private uint _checksumBeforeStream;

    /// <summary>Begins a backup by putting the magic and the format version into the pipe.</summary>
    public BackupWriter(PipeWriter to, CancellationToken cancellation)
    {
        _to = to;
        _cancellation = cancellation;
        Span<byte> preamble = stackalloc byte[BackupFormat.PreambleSize];
        BackupFormat.Magic.CopyTo(preamble);
        BinaryPrimitives.WriteInt32LittleEndian(preamble[BackupFormat.Magic.Length..], BackupFormat.Version);
        Put(preamble);
    }

    /// <summary>Writes the record that begins a stream. All its entries, and then its snapshot, must follow.</summary>
    public Task BeginStreamAsync(StreamBackup stream)
    {
        _checksumBeforeStream = _checksum;
        return WriteAsync(BackupFormat.StreamRecord, BackupFormat.Encode(stream));
    }

    /// <summary>
    /// Cancels the stream that was begun last, because it cannot be finished. The reader that saves the file drops its bytes.
    /// </summary>
    public async Task DiscardStreamAsync()
    {
        await WriteAsync(BackupFormat.DiscardRecord, default).ConfigureAwait(false);
        _checksum = _checksumBeforeStream;
    }

    /// <summary>Writes a batch of the current stream's log entries as one record.</summary>
    public Task WriteEntriesAsync(EntryBatch batch) => WriteAsync(BackupFormat.EntriesRecord, batch.Encoded);

    /// <summary>Writes the next bytes of the current stream's snapshot, split into records of a limited size.</summary>
    public async Task WriteSnapshotAsync(ReadOnlyMemory<byte> data)
    {
        while (!data.IsEmpty)
        {
            int length = Math.Min(data.Length, MaxSnapshotRecordBytes);
            await WriteAsync(BackupFormat.SnapshotRecord, data[..length]).ConfigureAwait(false);
            data = data[length..];
        }
    }

    /// <summary>
    /// Writes the end record, with the streams that the backup lacks. Without it, a reader rejects the backup as truncated.
    /// </summary>
    public Task EndAsync(BackupGaps? gaps = null) => WriteAsync(BackupFormat.EndRecord, gaps?.Encode());

    /// <summary>
    /// Writes one record, its head and its payload each followed by the running checksum, and waits while the reader is behind.
    /// </summary>
    private async Task WriteAsync(byte kind, ReadOnlyMemory<byte> payload)
    {
        Span<byte> head = [kind, 0, 0, 0, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32LittleEndian(head[4..], payload.Length);
        Put(head);
        PutChecksum();
        Put(payload.Span);
        PutChecksum();
        await _to.FlushAsync(_cancellation).ConfigureAwait(false);
    }

    /// <summary>Adds bytes to the pipe and to the running checksum, without flushing.</summary>
    private void Put(ReadOnlySpan<byte> bytes)
    {
        _checksum = Crc32C.Compute(bytes, _checksum);
        _to.Write(bytes);
    }

    /// <summary>Adds the running checksum to the pipe. These four bytes are not themselves part of later checksums.</summary>
    private void PutChecksum()
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_to.GetSpan(BackupFormat.ChecksumSize), _checksum);
        _to.Advance(BackupFormat.ChecksumSize);
    }
}
