using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Writes the records of a <see cref="BackupFormat"/> file. Each call waits while the reader is behind.</summary>
internal sealed class BackupWriter
{
    private const int MaxSnapshotRecordBytes = 512 * 1024;

    private readonly PipeWriter _to;
    private readonly CancellationToken _cancellation;
    private uint _checksum;
    private uint _checksumBeforeStream;

    public BackupWriter(PipeWriter to, CancellationToken cancellation)
    {
        _to = to;
        _cancellation = cancellation;
        Span<byte> preamble = stackalloc byte[BackupFormat.PreambleSize];
        BackupFormat.Magic.CopyTo(preamble);
        BinaryPrimitives.WriteInt32LittleEndian(preamble[BackupFormat.Magic.Length..], BackupFormat.Version);
        Put(preamble);
    }

    public Task BeginStreamAsync(StreamBackup stream)
    {
        _checksumBeforeStream = _checksum;
        return WriteAsync(BackupFormat.StreamRecord, BackupFormat.Encode(stream));
    }

    /// <summary>Takes back the stream that was begun last.</summary>
    public async Task DiscardStreamAsync()
    {
        await WriteAsync(BackupFormat.DiscardRecord, default).ConfigureAwait(false);
        _checksum = _checksumBeforeStream;
    }

    public Task WriteEntriesAsync(EntryBatch batch) => WriteAsync(BackupFormat.EntriesRecord, batch.Encoded);

    public async Task WriteSnapshotAsync(ReadOnlyMemory<byte> data)
    {
        while (!data.IsEmpty)
        {
            int length = Math.Min(data.Length, MaxSnapshotRecordBytes);
            await WriteAsync(BackupFormat.SnapshotRecord, data[..length]).ConfigureAwait(false);
            data = data[length..];
        }
    }

    public Task EndAsync(BackupGaps? gaps = null) => WriteAsync(BackupFormat.EndRecord, gaps?.Encode());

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

    private void Put(ReadOnlySpan<byte> bytes)
    {
        _checksum = Crc32C.Compute(bytes, _checksum);
        _to.Write(bytes);
    }

    private void PutChecksum()
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_to.GetSpan(BackupFormat.ChecksumSize), _checksum);
        _to.Advance(BackupFormat.ChecksumSize);
    }
}
