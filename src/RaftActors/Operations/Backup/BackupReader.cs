using System.Buffers.Binary;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Reads a backup in the <see cref="BackupFormat"/> record by record, and verifies each before the caller sees it.</summary>
/// <param name="source">The backup's bytes.</param>
/// <param name="name">What error messages call the backup, such as its path.</param>
/// <param name="progress">Is told of every record of a stream.</param>
/// <param name="copy">Gets every byte that is read, except for discarded streams; null for no copy.</param>
internal sealed class BackupReader(Stream source, string name, IProgress<BackupProgress>? progress, Stream? copy = null)
{
    /// <summary>The stream records that have been read so far, without discarded streams. The last is the current stream.</summary>
    private readonly List<StreamBackup> _streams = [];

    /// <summary>The ids of the streams so far, to reject a backup that has one stream twice.</summary>
    private readonly HashSet<StreamId> _ids = [];

    /// <summary>
    /// Holds the bytes that were read last. It is reused and grows as needed, so a record is valid only until the next read.
    /// </summary>
    private byte[] _buffer = new byte[4096];

    /// <summary>The running CRC-32C of the backup so far. Each stored checksum continues the one before it.</summary>
    private uint _checksum;

    /// <summary>How many bytes of the backup have been read, not counting discarded streams.</summary>
    private long _position;

    /// <summary>The byte offset of the current record, for error messages.</summary>
    private long _recordAt;

    /// <summary>The current stream's last entry so far, at first that of its snapshot. The next batch must follow it.</summary>
    private EntryId _lastEntry;

    /// <summary>The bytes of entries and snapshot that the current stream has had so far.</summary>
    private long _streamBytes;

    /// <summary>The bytes of its snapshot that the current stream has had so far.</summary>
    private long _snapshotBytes;

    /// <summary>
    /// The position and checksum before the current stream's first record. The reader rewinds to them at a discard record, with which the
    /// writer cancels a stream that it could not finish. Null while there is no current stream: before the first, and after a discard.
    /// </summary>
    private (long Position, uint Checksum)? _beforeStream;

    /// <summary>
    /// Called with each stream record, before that stream's content is read. An exception that it throws ends the reading.
    /// </summary>
    public Action<StreamBackup>? OnStream { get; init; }

    /// <summary>The streams so far. The last one is the stream of the current record.</summary>
    public IReadOnlyList<StreamBackup> Streams => _streams;

    /// <summary>The log entries in the current record; null if it is of another kind. Valid until the next read.</summary>
    public EntryBatch? Entries { get; private set; }

    /// <summary>
    /// The part of the stream's snapshot in the current record; empty if it is of another kind. Valid until the next read.
    /// </summary>
    public ReadOnlyMemory<byte> SnapshotData { get; private set; }

    /// <summary>The streams that the backup lacks, from its end record. Empty until that has been read.</summary>
    public BackupGaps Gaps { get; private set; } = BackupGaps.None;

    /// <summary>
    /// True if the current record is the last of its stream: all entries and bytes that the stream record announced have been read.
    /// </summary>
    public bool IsStreamComplete => _beforeStream is not null && _streams is [.., var stream]
        && _lastEntry.Index == stream.LastIndex && _snapshotBytes == stream.SnapshotBytes && _streamBytes == stream.Bytes;

    /// <summary>Reads and verifies all remaining records, and returns the backup's streams.</summary>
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

        _recordAt = _position;
        uint checksumBefore = _checksum;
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
            _position = before.Position;
            _checksum = before.Checksum;
            _beforeStream = null;
            _ids.Remove(_streams[^1].Id);
            _streams.RemoveAt(_streams.Count - 1);
            await copy.FlushAsync(cancellationToken).ConfigureAwait(false);
            copy.SetLength(_position);
            return await ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        Accept(kind, payload);
        if (kind == BackupFormat.StreamRecord)
        {
            _beforeStream = (_recordAt, checksumBefore);
            OnStream?.Invoke(_streams[^1]);
        }

        if (kind != BackupFormat.EndRecord)
        {
            progress?.Report(new BackupProgress(_streams[^1], _streamBytes));
            return true;
        }

        if (await FillAsync(1, cancellationToken).ConfigureAwait(false) > 0)
        {
            throw Damaged("is the last, but bytes follow it");
        }

        return false;
    }

    /// <summary>Decodes a record whose checksum is right, checks that it may come at this place, and makes it the current record.</summary>
    private void Accept(byte kind, ReadOnlyMemory<byte> payload)
    {
        Entries = null;
        SnapshotData = default;
        StreamBackup? stream = _beforeStream is null ? null : _streams[^1];
        switch (kind)
        {
            case BackupFormat.StreamRecord when stream is null || IsStreamComplete:
                AcceptStream(payload.Span);
                break;
            case BackupFormat.EntriesRecord when stream is not null && _snapshotBytes == 0:
                AcceptEntries(stream, payload);
                break;
            case BackupFormat.SnapshotRecord when !payload.IsEmpty && payload.Length <= stream?.SnapshotBytes - _snapshotBytes:
                SnapshotData = payload;
                _snapshotBytes += payload.Length;
                _streamBytes += payload.Length;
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

    /// <summary>
    /// Begins the stream that a stream record describes, unless its values are impossible or the backup already has that stream.
    /// </summary>
    private void AcceptStream(ReadOnlySpan<byte> payload)
    {
        if (BackupFormat.DecodeStream(payload) is not { } stream || _ids.Contains(stream.Id))
        {
            throw Damaged("describes an impossible stream");
        }

        _ids.Add(stream.Id);
        _streams.Add(stream);
        _lastEntry = new EntryId(stream.SnapshotTerm, stream.SnapshotIndex);
        _streamBytes = 0;
        _snapshotBytes = 0;
    }

    /// <summary>
    /// Decodes a record of entries, and checks that they continue the stream's log and stay within its last index and term.
    /// </summary>
    private void AcceptEntries(StreamBackup stream, ReadOnlyMemory<byte> payload)
    {
        if (!EntryBatch.TryDecode(payload, out EntryBatch? batch, out string? error))
        {
            throw Damaged($"is invalid: {error}");
        }

        Entries = batch;
        bool continuesLog = batch.FirstIndex == _lastEntry.Index.Next && batch.Term >= _lastEntry.Term;
        bool isWithinStream = batch.LastIndex <= stream.LastIndex && batch.Term <= stream.Term;
        if (!continuesLog || !isWithinStream)
        {
            throw Damaged($"holds the entries {batch} after entry {_lastEntry}");
        }

        _lastEntry = batch.LastId;
        _streamBytes += payload.Length;
    }

    /// <summary>
    /// Reads and checks the magic and the format version at the start of the backup, and begins the running checksum with them.
    /// </summary>
    private async Task ReadPreambleAsync(CancellationToken cancellationToken)
    {
        int read = await FillAsync(BackupFormat.PreambleSize, cancellationToken).ConfigureAwait(false);
        if (!BackupFormat.Magic.StartsWith(_buffer.AsSpan(0, Math.Min(read, BackupFormat.Magic.Length))))
        {
            throw new BackupException($"{name} is not a RaftActors backup.");
        }

        if (read < BackupFormat.PreambleSize)
        {
            throw Truncated(_position);
        }

        int version = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(BackupFormat.Magic.Length));
        if (version != BackupFormat.Version)
        {
            throw new BackupException($"{name} has format version {version}; this release reads version {BackupFormat.Version}.");
        }

        _checksum = Crc32C.Compute(_buffer.AsSpan(0, read));
    }

    /// <summary>Reads so many bytes and the checksum that follows them, and verifies it. The result is valid until the next read.</summary>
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

    /// <summary>Reads so many bytes into the start of the buffer, and passes them to the copy if there is one.</summary>
    /// <returns>How many were read; fewer only at the end of the source.</returns>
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

    /// <summary>The exception for a backup that ends after so many bytes, before its end record.</summary>
    private BackupException Truncated(long length) => new($"{name} is truncated: it ends after {length} bytes, before its end record.");

    /// <summary>The exception for a problem with the current record, which names the backup and the record's offset.</summary>
    private BackupException Damaged(string problem) => new($"{name} is damaged: the record at byte {_recordAt} {problem}.");
}
