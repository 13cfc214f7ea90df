using System.Buffers.Binary;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Reads a <see cref="BackupFormat"/> file record by record, and checks each before anybody sees it.</summary>
/// <param name="source">The bytes.</param>
/// <param name="name">What messages call them.</param>
/// <param name="progress">Hears of every record of a stream.</param>
/// <param name="copy">Gets every byte that is read, except for discarded streams; null for no copy.</param>
internal sealed class BackupReader(Stream source, string name, IProgress<BackupProgress>? progress, Stream? copy = null)
{
    private readonly List<StreamBackup> _streams = [];
    private readonly HashSet<StreamId> _ids = [];
    private byte[] _buffer = new byte[4096];
    private uint _checksum;
    private long _position;
    private long _recordAt;
    private EntryId _last;
    private long _bytes;
    private long _snapshotBytes;

    // Null before the first stream, and after one that was discarded.
    private (long Position, uint Checksum)? _beforeStream;

    /// <summary>Called before the content of each stream is read. What it throws ends the reading.</summary>
    public Action<StreamBackup>? OnStream { get; init; }

    /// <summary>The streams so far. The last one is the stream of the current record.</summary>
    public IReadOnlyList<StreamBackup> Streams => _streams;

    /// <summary>The current record, if it holds entries. Valid until the next read.</summary>
    public EntryBatch? Entries { get; private set; }

    /// <summary>The current record, if it holds a part of the snapshot. Valid until the next read.</summary>
    public ReadOnlyMemory<byte> SnapshotData { get; private set; }

    /// <summary>Known at the end.</summary>
    public BackupGaps Gaps { get; private set; } = BackupGaps.None;

    /// <summary>The current record completes its stream.</summary>
    public bool IsStreamComplete => _beforeStream is not null && _streams is [.., var stream]
        && _last.Index == stream.LastIndex && _snapshotBytes == stream.SnapshotBytes && _bytes == stream.Bytes;

    /// <exception cref="BackupException">The bytes are no backup, or are truncated or damaged.</exception>
    public async Task<IReadOnlyList<StreamBackup>> ReadToEndAsync(CancellationToken cancellationToken)
    {
        bool hasMore;
        do
        {
            hasMore = await ReadAsync(cancellationToken).ConfigureAwait(false);
        }
        while (hasMore);
        return _streams;
    }

    /// <summary>Moves to the next record; false at the end of an intact backup.</summary>
    /// <exception cref="BackupException">The bytes are no backup, or are truncated or damaged.</exception>
    public async Task<bool> ReadAsync(CancellationToken cancellationToken)
    {
        if (_position == 0)
        {
            await ReadPreambleAsync(cancellationToken).ConfigureAwait(false);
        }

        (_recordAt, uint checksum) = (_position, _checksum);
        ReadOnlyMemory<byte> head =
            await ReadCheckedAsync(BackupFormat.HeadSize - BackupFormat.ChecksumSize, cancellationToken).ConfigureAwait(false);
        byte kind = head.Span[0];
        int length = BinaryPrimitives.ReadInt32LittleEndian(head.Span[4..]);
        if (length is < 0 or > BackupFormat.MaxPayloadBytes)
        {
            throw Damaged($"claims {length} bytes");
        }

        ReadOnlyMemory<byte> payload = await ReadCheckedAsync(length, cancellationToken).ConfigureAwait(false);
        if (kind == BackupFormat.DiscardRecord && copy is not null && _beforeStream is { } before)
        {
            (_position, _checksum, _beforeStream) = (before.Position, before.Checksum, null);
            _ids.Remove(_streams[^1].Id);
            _streams.RemoveAt(_streams.Count - 1);
            await copy.FlushAsync(cancellationToken).ConfigureAwait(false);
            copy.SetLength(_position);
            return await ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        Take(kind, payload);
        _beforeStream = kind == BackupFormat.StreamRecord ? (_recordAt, checksum) : _beforeStream;
        if (kind == BackupFormat.StreamRecord)
        {
            OnStream?.Invoke(_streams[^1]);
        }

        if (kind != BackupFormat.EndRecord)
        {
            progress?.Report(new BackupProgress(_streams[^1], _bytes));
            return true;
        }

        return await FillAsync(1, cancellationToken).ConfigureAwait(false) == 0 ? false : throw Damaged("is the last, but bytes follow it");
    }

    private void Take(byte kind, ReadOnlyMemory<byte> payload)
    {
        (Entries, SnapshotData) = (null, default);
        StreamBackup? stream = _beforeStream is null ? null : _streams[^1];
        switch (kind)
        {
            case BackupFormat.StreamRecord when stream is null || IsStreamComplete:
                stream = BackupFormat.DecodeStream(payload.Span);
                _streams.Add(stream is not null && _ids.Add(stream.Id) ? stream : throw Damaged("describes an impossible stream"));
                (_last, _bytes, _snapshotBytes) = (new EntryId(stream.SnapshotTerm, stream.SnapshotIndex), 0, 0);
                break;
            case BackupFormat.EntriesRecord when stream is not null && _snapshotBytes == 0:
                Entries = EntryBatch.TryDecode(payload, out EntryBatch? batch, out string? error)
                    ? batch
                    : throw Damaged($"is invalid: {error}");
                _last = batch.FirstIndex == _last.Index.Next && batch.LastIndex <= stream.LastIndex
                    && batch.Term >= _last.Term && batch.Term <= stream.Term
                        ? batch.LastId
                        : throw Damaged($"holds the entries {batch} after entry {_last}");
                _bytes += payload.Length;
                break;
            case BackupFormat.SnapshotRecord when !payload.IsEmpty && payload.Length <= stream?.SnapshotBytes - _snapshotBytes:
                SnapshotData = payload;
                _snapshotBytes += payload.Length;
                _bytes += payload.Length;
                break;
            case BackupFormat.EndRecord when IsStreamComplete || (stream is null && _streams.Count > 0):
                Gaps = BackupGaps.Decode(payload.Span) ?? throw Damaged("has an impossible list of missing streams");
                break;
            case 0 or > BackupFormat.EndRecord:
                throw new BackupException($"{name} has a record of kind {kind}, which needs a later release of RaftActors.");
            default:
                throw Damaged("is out of place");
        }
    }

    private async Task ReadPreambleAsync(CancellationToken cancellationToken)
    {
        int read = await FillAsync(BackupFormat.PreambleSize, cancellationToken).ConfigureAwait(false);
        if (!BackupFormat.Magic.StartsWith(_buffer.AsSpan(0, Math.Min(read, BackupFormat.Magic.Length))))
        {
            throw new BackupException($"{name} is not a RaftActors backup.");
        }

        int version = read == BackupFormat.PreambleSize
            ? BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(BackupFormat.Magic.Length))
            : throw Truncated(_position);
        _checksum = version == BackupFormat.Version
            ? Crc32C.Compute(_buffer.AsSpan(0, read))
            : throw new BackupException($"{name} has format version {version}; this release reads version {BackupFormat.Version}.");
    }

    private async Task<ReadOnlyMemory<byte>> ReadCheckedAsync(int length, CancellationToken cancellationToken)
    {
        int needed = length + BackupFormat.ChecksumSize;
        if (needed > _buffer.Length)
        {
            _buffer = source.CanSeek && needed > source.Length - _position
                ? throw Truncated(source.Length)
                : GC.AllocateUninitializedArray<byte>(needed);
        }

        if (await FillAsync(needed, cancellationToken).ConfigureAwait(false) < needed)
        {
            throw Truncated(_position);
        }

        _checksum = Crc32C.Compute(_buffer.AsSpan(0, length), _checksum);
        return _checksum == BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(length))
            ? _buffer.AsMemory(0, length)
            : throw Damaged("has a wrong checksum");
    }

    private async ValueTask<int> FillAsync(int length, CancellationToken cancellationToken)
    {
        int read = await source.ReadAtLeastAsync(_buffer.AsMemory(0, length), length, throwOnEndOfStream: false, cancellationToken)
            .ConfigureAwait(false);
        _position += read;
        if (copy is not null)
        {
            await copy.WriteAsync(_buffer.AsMemory(0, read), cancellationToken).ConfigureAwait(false);
        }

        return read;
    }

    private BackupException Truncated(long length) => new($"{name} is truncated: it ends after {length} bytes, before its end record.");

    private BackupException Damaged(string problem) => new($"{name} is damaged: the record at byte {_recordAt} {problem}.");
}
