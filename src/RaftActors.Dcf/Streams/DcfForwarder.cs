using System.Buffers.Binary;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// The state machine of a stream whose application follows the log through the callbacks. It keeps a digest of what was applied, as
/// <see cref="ChainedHashStateMachine"/> does, and remembers it at
/// earlier indexes too, because its snapshots stand only for what the application has released.
/// </summary>
internal sealed class DcfForwarder(StreamId stream, DcfPosition position, ulong folder) : ILogForwarder
{
    /// <summary>Hash and count, as <see cref="ChainedHashStateMachine"/> writes them.</summary>
    private const int DigestBytes = 16;

    /// <summary>
    /// Digest, and whose application has released what the snapshot stands for. The last release wrote, and reads, the digest alone.
    /// </summary>
    private const int SnapshotBytes = DigestBytes + sizeof(ulong);

    private const int MaxMarks = 4096;

    private readonly ChainedHashStateMachine _digest = new();
    private readonly List<Mark> _marks = [];
    private long _applied;
    private Mark _toSave;
    private ulong? _releasedBy;

    public bool SupportsSnapshots => true;

    public void Apply(CommittedEntries entries)
    {
        _digest.Apply(entries);
        _applied += entries.Count;
        _marks.Add(new Mark(entries.Last, _digest.StateHash(), _applied));
        if (_marks.Count > MaxMarks)
        {
            // Every second one goes: the log is then shortened in larger steps, however long it is.
            int kept = 0;
            for (int i = 1; i < _marks.Count; i += 2)
            {
                _marks[kept++] = _marks[i];
            }

            _marks.RemoveRange(kept, _marks.Count - kept);
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _digest.Query(query);

    public ulong StateHash() => _digest.StateHash();

    public LogIndex SnapshotUpTo(LogIndex applied)
    {
        LogIndex released = position.Released;
        int last = _marks.FindLastIndex(m => m.Index <= released);
        if (last < 0)
        {
            return LogIndex.Zero;
        }

        _marks.RemoveRange(0, last);
        _toSave = _marks[0];
        return _toSave.Index;
    }

    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[SnapshotBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, _toSave.Hash);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(sizeof(ulong)), _toSave.Applied);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(DigestBytes), folder);
        await destination.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
    }

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[SnapshotBytes];
        int read = await source.ReadAtLeastAsync(bytes, SnapshotBytes, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        if (read < DigestBytes)
        {
            throw new EndOfStreamException($"A snapshot of {read} bytes is not one of a DCF stream.");
        }

        _releasedBy = read < SnapshotBytes ? null : BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(DigestBytes));
        _applied = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(sizeof(ulong)));
        _marks.Clear();
        await _digest.LoadSnapshotAsync(new MemoryStream(bytes, 0, DigestBytes), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Who was given entries, or says what it has applied, must have all that the snapshot stands for. Who has said nothing begins behind
    /// it when its own word was what shortened the log: otherwise another
    /// node's was, and this application never had the entries. Of a snapshot of the last release nobody knows; it is taken for this node's
    /// own, as it was then.
    /// </summary>
    public void OnBeginBehind(LogIndex index)
    {
        LogIndex? given = position.Given;
        if (given is null && (_releasedBy is null || _releasedBy == folder))
        {
            position.GoTo(index);
            return;
        }

        LogIndex had = given ?? LogIndex.Zero;
        if (had < index)
        {
            throw new DcfMissingLogException(stream, had.Next, index);
        }
    }

    private readonly record struct Mark(LogIndex Index, ulong Hash, long Applied);
}
