using System.Buffers.Binary;
using System.Text;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Encodes the records of one disk write, exactly as they will be in the active segment. Large payloads are not copied: they are written
/// from their owner's memory. Only the <see cref="LogWriter"/>'s thread uses it.
/// </summary>
internal sealed class BatchBuffer
{
    /// <summary>
    /// The number of each name (persistence id, manifest or writer) that the active segment or this buffer defines. Records refer to names
    /// by these numbers.
    /// </summary>
    private readonly Dictionary<string, uint> _nameNumbers = new(StringComparer.Ordinal);

    /// <summary>
    /// The payloads that are not copied into <see cref="_bytes"/>, in order, each with the offset there at which it belongs.
    /// </summary>
    private readonly List<(int At, ReadOnlyMemory<byte> Payload)> _largePayloads = [];

    /// <summary>The list that <see cref="Slices"/> fills and returns, reused to avoid an allocation for each write.</summary>
    private readonly List<ReadOnlyMemory<byte>> _slices = [];

    /// <summary>
    /// The size in bytes from which a payload is written from where it is. Copying a smaller one costs less than another slice.
    /// </summary>
    private const int MinLargePayload = 4096;

    /// <summary>The encoded records without their large payloads. The first <see cref="_filled"/> bytes are in use.</summary>
    private byte[] _bytes = new byte[64 * 1024];

    /// <summary>
    /// The number of bytes in use in <see cref="_bytes"/>. Unlike <see cref="Length"/>, it does not count large payloads.
    /// </summary>
    private int _filled;

    /// <summary>
    /// The CRC state after the active segment's salt, from which the checksum of each record starts. The salt is random, so that records
    /// from an earlier use of the file are invalid.
    /// </summary>
    private uint _saltState;

    /// <summary>
    /// The number of buffered records. Each record stores its index in the batch, so that recovery can tell where a write began.
    /// </summary>
    private uint _recordCount;

    /// <summary>
    /// The persistence id of the last record and its name number. Consecutive events mostly share the string, which saves a lookup.
    /// </summary>
    private (string? Text, uint Number) _lastId;

    /// <summary>
    /// The manifest of the last event and its name number. Consecutive events mostly share the string, which saves a lookup.
    /// </summary>
    private (string? Text, uint Number) _lastManifest;

    /// <summary>
    /// The writer id of the last event and its name number. Consecutive events mostly share the string, which saves a lookup.
    /// </summary>
    private (string? Text, uint Number) _lastWriter;

    /// <summary>The bytes that the buffered records will take in the segment, with their padding and large payloads.</summary>
    public int Length { get; private set; }

    /// <summary>
    /// The log sequence number (LSN) that the next record gets. LSNs count all records of the log, across segments, without a gap.
    /// </summary>
    public ulong NextLsn { get; set; }

    /// <summary>
    /// Returns the bytes to write, in order: ranges of the buffer, with the large payloads between them. The list is reused by the next
    /// call.
    /// </summary>
    public List<ReadOnlyMemory<byte>> Slices()
    {
        _slices.Clear();
        int from = 0;
        foreach ((int at, ReadOnlyMemory<byte> payload) in _largePayloads)
        {
            _slices.Add(_bytes.AsMemory(from, at - from));
            _slices.Add(payload);
            from = at;
        }

        if (from < _filled)
        {
            _slices.Add(_bytes.AsMemory(from, _filled - from));
        }

        return _slices;
    }

    /// <summary>
    /// Calls <paramref name="visit"/> for each buffered record, with its offset from the start of the write. An event with a large payload
    /// is passed without that payload, but with all its other fields.
    /// </summary>
    public void Visit(RecordVisitor visit)
    {
        int at = 0;
        int offset = 0;
        int nextLarge = 0;
        while (at < _filled)
        {
            int length = (int)RecordFormat.LengthOf(_bytes.AsSpan(at));
            int omitted = 0;
            bool hasLargePayload = nextLarge < _largePayloads.Count && _largePayloads[nextLarge].At == at + RecordFormat.EventHeader;
            if (hasLargePayload)
            {
                omitted = _largePayloads[nextLarge].Payload.Length;
                nextLarge++;
            }

            visit(_bytes.AsSpan(at, length - omitted), offset);
            at += RecordFormat.Padded(length) - omitted;
            offset += RecordFormat.Padded(length);
        }
    }

    /// <summary>Encodes further records for another segment, with that segment's salt and names. The buffer must be empty.</summary>
    public void SwitchTo(Segment segment)
    {
        _saltState = segment.SaltState;
        _nameNumbers.Clear();
        for (int i = 0; i < segment.Names.Count; i++)
        {
            _nameNumbers.TryAdd(segment.Names[i], (uint)i);
        }

        ClearNameCaches();
    }

    /// <summary>
    /// Copies the large payloads, which the buffer otherwise only refers to. It is called when a write is postponed for lack of a resource:
    /// the owners are then answered, and may reuse their memory before the write is repeated.
    /// </summary>
    public void CopyPayloads()
    {
        for (int i = 0; i < _largePayloads.Count; i++)
        {
            _largePayloads[i] = (_largePayloads[i].At, _largePayloads[i].Payload.ToArray());
        }
    }

    /// <summary>
    /// Empties the buffer after a write, so that the next record begins a new batch. An array that has grown large is released.
    /// </summary>
    public void Clear()
    {
        Length = 0;
        _filled = 0;
        _largePayloads.Clear();
        _slices.Clear();
        _recordCount = 0;
        if (_bytes.Length > 16 * 1024 * 1024)
        {
            _bytes = new byte[64 * 1024];
        }
    }

    /// <summary>Returns an upper bound of the bytes that the events take, with the name records that they need.</summary>
    /// <param name="persistenceId">The owner of the events.</param>
    /// <param name="events">The events of one atomic write.</param>
    /// <param name="inNewSegment">True to measure for a segment without names, false for the active one.</param>
    public long Measure(string persistenceId, ReadOnlySpan<EventToWrite> events, bool inNewSegment)
    {
        long size = NameSize(persistenceId, inNewSegment);
        EventToWrite previous = default;
        foreach (ref readonly EventToWrite e in events)
        {
            size += RecordFormat.Padded(RecordFormat.EventLength(e.Payload.Length));
            size += ReferenceEquals(e.Manifest, previous.Manifest) ? 0 : NameSize(e.Manifest, inNewSegment);
            size += ReferenceEquals(e.Writer, previous.Writer) ? 0 : NameSize(e.Writer, inNewSegment);
            size += ReferenceEquals(e.AdapterManifest, previous.AdapterManifest) ? 0 : NameSize(e.AdapterManifest, inNewSegment);
            previous = e;
        }

        return size;
    }

    /// <summary>
    /// Returns the bytes of the record that defines <paramref name="name"/>, or 0 if none is needed: the name is empty, or the active
    /// segment has it and <paramref name="inNewSegment"/> is false.
    /// </summary>
    public int NameSize(string name, bool inNewSegment) =>
        name.Length == 0 || (!inNewSegment && _nameNumbers.ContainsKey(name)) ? 0 : RecordFormat.Padded(RecordFormat.NameLength(name));

    /// <summary>Adds an event record, after a name record for each of its names that the segment does not have yet.</summary>
    public void AddEvent(string persistenceId, in EventToWrite e, RecordFlags flags)
    {
        uint id = NumberOf(persistenceId, ref _lastId);
        uint manifest = NumberOf(e.Manifest, ref _lastManifest);
        uint writer = NumberOf(e.Writer, ref _lastWriter);
        (string?, uint) noCache = default;
        uint adapter = e.AdapterManifest.Length == 0 ? 0 : NumberOf(e.AdapterManifest, ref noCache);
        bool isLarge = e.Payload.Length >= MinLargePayload;
        int length = RecordFormat.EventLength(e.Payload.Length);
        Span<byte> record = isLarge ? AllocateForLargePayload(e.Payload) : Allocate(length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[24..], id);
        BinaryPrimitives.WriteUInt32LittleEndian(record[28..], manifest);
        BinaryPrimitives.WriteUInt32LittleEndian(record[32..], writer);
        BinaryPrimitives.WriteUInt32LittleEndian(record[36..], adapter);
        BinaryPrimitives.WriteInt64LittleEndian(record[40..], e.SequenceNr);
        BinaryPrimitives.WriteInt64LittleEndian(record[48..], e.Ticks);
        BinaryPrimitives.WriteInt32LittleEndian(record[56..], e.SerializerId);
        BinaryPrimitives.WriteInt32LittleEndian(record[60..], e.Payload.Length);
        if (isLarge)
        {
            Seal(record, RecordType.Event, flags, e.Payload.Span);
            return;
        }

        e.Payload.Span.CopyTo(record[RecordFormat.EventHeader..]);
        Seal(record, RecordType.Event, flags);
    }

    /// <summary>
    /// Adds a <see cref="RecordType.Delete"/> or <see cref="RecordType.Head"/> record. Both store a persistence id's highest sequence
    /// number, and the number up to which its events are deleted.
    /// </summary>
    public void AddState(RecordType type, string persistenceId, long highest, long deletedTo)
    {
        uint id = NumberOf(persistenceId, ref _lastId);
        Span<byte> record = Allocate(RecordFormat.StateLength);
        BinaryPrimitives.WriteUInt32LittleEndian(record[24..], id);
        BinaryPrimitives.WriteInt32LittleEndian(record[28..], 0);
        BinaryPrimitives.WriteInt64LittleEndian(record[32..], highest);
        BinaryPrimitives.WriteInt64LittleEndian(record[40..], deletedTo);
        Seal(record, type, RecordFlags.None);
    }

    /// <summary>
    /// Adds a trim record, which declares that the segments up to number <paramref name="to"/> hold nothing live and may be removed.
    /// </summary>
    public void AddTrim(ulong to)
    {
        Span<byte> record = Allocate(RecordFormat.TrimLength);
        BinaryPrimitives.WriteUInt64LittleEndian(record[24..], 0);
        BinaryPrimitives.WriteUInt64LittleEndian(record[32..], to);
        Seal(record, RecordType.Trim, RecordFlags.None);
    }

    /// <summary>
    /// Adds a mark, a record with only the time. Its presence proves to recovery that the writes before it were complete. Recovery then
    /// reports damage to them, instead of cutting them off as a torn write.
    /// </summary>
    public void AddMark(RecordFlags flags)
    {
        Span<byte> record = Allocate(RecordFormat.MarkLength);
        BinaryPrimitives.WriteInt64LittleEndian(record[24..], DateTime.UtcNow.Ticks);
        Seal(record, RecordType.Mark, flags);
    }

    /// <summary>
    /// Returns the number by which records of the active segment refer to a name. For a new name, it first adds the name record that
    /// defines the number.
    /// </summary>
    /// <param name="text">The name: a persistence id, a manifest or a writer.</param>
    /// <param name="last">The caller's cache of its previous result, compared by reference.</param>
    private uint NumberOf(string text, ref (string? Text, uint Number) last)
    {
        if (ReferenceEquals(last.Text, text))
        {
            return last.Number;
        }

        if (!_nameNumbers.TryGetValue(text, out uint number))
        {
            number = (uint)_nameNumbers.Count;
            _nameNumbers.Add(text, number);
            Span<byte> record = Allocate(RecordFormat.NameLength(text));
            BinaryPrimitives.WriteUInt32LittleEndian(record[24..], number);
            BinaryPrimitives.WriteInt32LittleEndian(record[28..], record.Length - RecordFormat.NameHeader);
            Encoding.UTF8.GetBytes(text, record[RecordFormat.NameHeader..]);
            Seal(record, RecordType.Name, RecordFlags.None);
        }

        last = (text, number);
        return number;
    }

    /// <summary>
    /// Reserves the space for a record of <paramref name="length"/> bytes and its padding, and returns the record for the caller to fill.
    /// </summary>
    private Span<byte> Allocate(int length) => Allocate(length, RecordFormat.Padded(length) - length);

    /// <summary>
    /// Reserves the header and padding of an event whose payload is not copied, and notes that the payload belongs between them. Returns
    /// the header for the caller to fill.
    /// </summary>
    private Span<byte> AllocateForLargePayload(ReadOnlyMemory<byte> payload)
    {
        int length = RecordFormat.EventLength(payload.Length);
        int padding = RecordFormat.Padded(length) - length;
        Span<byte> fields = Allocate(RecordFormat.EventHeader, padding);
        _largePayloads.Add((_filled - padding, payload));
        Length += payload.Length;
        return fields;
    }

    /// <summary>
    /// Reserves <paramref name="length"/> bytes and then <paramref name="padding"/> zeroes at the end of the buffer, which grows if
    /// necessary. Returns the former for the caller to fill.
    /// </summary>
    private Span<byte> Allocate(int length, int padding)
    {
        int size = length + padding;
        if (_bytes.Length - _filled < size)
        {
            Array.Resize(ref _bytes, (int)Math.Min(Array.MaxLength, Math.Max((long)_bytes.Length * 2, (long)_filled + size)));
        }

        _bytes.AsSpan(_filled + length, padding).Clear();
        Span<byte> record = _bytes.AsSpan(_filled, length);
        _filled += size;
        Length += size;
        return record;
    }

    /// <summary>
    /// Finishes a record whose fields are written: gives it the next LSN and its index in the batch, and writes its checksum, which also
    /// covers a <paramref name="largePayload"/> outside the buffer.
    /// </summary>
    private void Seal(Span<byte> record, RecordType type, RecordFlags flags, ReadOnlySpan<byte> largePayload = default)
    {
        RecordFormat.Seal(record, largePayload, _saltState, NextLsn, _recordCount, type, flags);
        NextLsn++;
        _recordCount++;
    }

    /// <summary>Clears the cached name numbers, which are valid only within one segment.</summary>
    private void ClearNameCaches()
    {
        _lastId = default;
        _lastManifest = default;
        _lastWriter = default;
    }
}
