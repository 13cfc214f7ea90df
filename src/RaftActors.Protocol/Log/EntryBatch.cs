using System.Buffers.Binary;
using System.Collections;

namespace RaftActors.Protocol;

/// <summary>
/// A run of consecutive entries of one term, encoded once. The same bytes go to the leader's journal, to every
/// peer and into the followers' journals. Immutable but for <see cref="Packed"/>, and safe to share between threads.
/// </summary>
/// <remarks>
/// Format, version 1, little-endian. Header of 32 bytes: version 1, flags 1, reserved 2, body length 4, term 8, first index 8,
/// count 4, CRC32C 4 (over the 28 bytes before it, then the body). Body: per entry kind 1, flags 1, reserved 2, data length 4,
/// [key 8 when flag 1], [session 8 and serial 8 when flag 2], data. The format is extend-only: flags and reserved bytes that are not 0
/// belong to a later version and are refused. Flag 1 of the header marks a gap: the batch holds one no-op or membership, whose key is the
/// number of indexes that are left out before it.
/// </remarks>
public sealed class EntryBatch : IEnumerable<LogEntry>
{
    /// <summary>The size in bytes of a batch's header, which precedes its first entry.</summary>
    public const int HeaderSize = 32;

    /// <summary>The most bytes that an entry takes besides its data: its header, key, session ID and serial number.</summary>
    public const int MaxEntryOverhead = EntryHeaderSize + 24;

    /// <summary>The version of the encoding, in the first byte of a batch. Any other version is refused.</summary>
    private const byte FormatVersion = 1;

    /// <summary>The size in bytes of the fixed part of an entry: kind, flags, two reserved bytes and the length of the data.</summary>
    private const int EntryHeaderSize = 8;

    /// <summary>
    /// The flag in a batch's header that says that unused indexes precede its only entry. That entry's key is their number. The log skips
    /// indexes after a restore or a forced recovery, so that none of the lost history is used again.
    /// </summary>
    private const byte FlagGap = 1;

    /// <summary>The flag in an entry's header that says that an 8-byte key follows.</summary>
    private const byte FlagKey = 1;

    /// <summary>The flag in an entry's header that says that a session ID and a serial number follow, of 8 bytes each.</summary>
    private const byte FlagSession = 2;

    /// <summary>
    /// The array that holds this batch after some free headroom, in which the sender can write a frame header without a copy. Null if there
    /// is no headroom, or <see cref="TryTakeRoom"/> has given it out.
    /// </summary>
    private byte[]? _withRoom;

    /// <summary>
    /// Wraps bytes that are a valid encoded batch. <paramref name="gap"/> is the number of unused indexes before its first entry.
    /// </summary>
    private EntryBatch(Term term, LogIndex firstIndex, int count, ReadOnlyMemory<byte> encoded, long gap = 0)
    {
        Term = term;
        FirstIndex = firstIndex;
        FirstEntryIndex = firstIndex + gap;
        Count = count;
        Encoded = encoded;
    }

    /// <summary>The term of every entry in the batch.</summary>
    public Term Term { get; }

    /// <summary>
    /// The index that follows the previous batch. It is that of the first entry, unless the batch begins with a gap of unused indexes.
    /// </summary>
    public LogIndex FirstIndex { get; }

    /// <summary>
    /// The index of the first entry. It exceeds <see cref="FirstIndex"/> only if the batch begins with a gap of unused indexes.
    /// </summary>
    public LogIndex FirstEntryIndex { get; }

    /// <summary>The number of entries, at least 1.</summary>
    public int Count { get; }

    /// <summary>The index of the last entry.</summary>
    public LogIndex LastIndex => FirstEntryIndex + (Count - 1);

    /// <summary>Term and index of the last entry.</summary>
    public EntryId LastId => new(Term, LastIndex);

    /// <summary>True if the batch holds a membership entry. Such an entry is always alone in its batch.</summary>
    public bool IsMembership => Count == 1 && MembershipCodec.IsMembership(FirstKind);

    /// <summary>
    /// The stream identity (a random number that tells the stream from those of other clusters) in this batch, if it is the single no-op
    /// with which a leader gave the stream its identity; the default otherwise.
    /// </summary>
    public StreamIdentity Identity
    {
        get
        {
            if (Count != 1 || FirstKind != EntryKind.NoOp)
            {
                return default;
            }

            ReadOnlySpan<byte> data = this[LastIndex].Data.Span;
            return data.Length >= sizeof(uint)
                ? new StreamIdentity(BinaryPrimitives.ReadUInt32LittleEndian(data) & StreamIdentity.Highest)
                : default;
        }
    }

    /// <summary>The encoded batch, header and body, exactly as it is stored in the journal and sent to peers.</summary>
    public ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>
    /// The batch in compressed form, for journals and for peers that can read it; null if compression was not tried. The runtime may set it
    /// before it shares the batch with other threads. A batch that was sliced or merged from others has none.
    /// </summary>
    internal PackedBatch? Packed { get; set; }

    /// <summary>Encodes entries with the indexes from <paramref name="firstIndex"/> on.</summary>
    /// <param name="term">The leader's term, greater than 0.</param>
    /// <param name="firstIndex">The index of the first entry, greater than 0.</param>
    /// <param name="entries">At least one entry.</param>
    /// <param name="room">Bytes to leave free before the batch, for <see cref="TryTakeRoom"/>.</param>
    /// <exception cref="ArgumentException">No entries, or a term or index that no entry can have.</exception>
    /// <exception cref="OverflowException">The encoded batch would exceed 2 GiB.</exception>
    internal static EntryBatch Create(Term term, LogIndex firstIndex, ReadOnlySpan<ProposedEntry> entries, int room = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(room);
        if (entries.IsEmpty || term.Value <= 0 || firstIndex.Value <= 0)
        {
            throw new ArgumentException(
                $"A batch needs entries, a term and an index above 0 (got {entries.Length} entries, term {term}, index {firstIndex}).",
                nameof(entries));
        }

        int size = HeaderSize;
        foreach (ref readonly ProposedEntry entry in entries)
        {
            size = checked(size + EncodedSize(entry));
        }

        // Not zeroed: every byte of the batch is written, and the room by its user.
        byte[] bytes = GC.AllocateUninitializedArray<byte>(checked(room + size));
        Span<byte> encoded = bytes.AsSpan(room);
        int at = HeaderSize;
        foreach (ref readonly ProposedEntry entry in entries)
        {
            at += Write(entry, encoded[at..]);
        }

        WriteHeader(encoded, term, firstIndex, entries.Length);
        return new EntryBatch(term, firstIndex, entries.Length, bytes.AsMemory(room)) { _withRoom = room == 0 ? null : bytes };
    }

    /// <summary>
    /// Encodes a batch of one no-op or membership entry that may skip indexes, as the first entry after a restore or a forced recovery does
    /// (<see cref="Epochs"/>).
    /// </summary>
    /// <param name="term">The leader's term, greater than 0.</param>
    /// <param name="firstIndex">The index that follows the log.</param>
    /// <param name="index">The index of the entry; <paramref name="firstIndex"/> for no gap.</param>
    /// <param name="entry">A no-op or a membership.</param>
    /// <exception cref="ArgumentException">Another kind of entry, or a term or index that no entry can have.</exception>
    internal static EntryBatch AfterGap(Term term, LogIndex firstIndex, LogIndex index, ProposedEntry entry)
    {
        if (index < firstIndex || !MayEndGap(entry.Kind))
        {
            throw new ArgumentException($"A gap from {firstIndex} cannot end with a {entry.Kind} entry at {index}.", nameof(entry));
        }

        long gap = index - firstIndex;
        EntryBatch plain = Create(term, firstIndex, [entry with { Key = (ulong)gap }]);
        if (gap == 0)
        {
            return plain;
        }

        byte[] bytes = plain.Encoded.ToArray();
        WriteHeader(bytes, term, firstIndex, 1, FlagGap);
        return new EntryBatch(term, firstIndex, 1, bytes, gap);
    }

    /// <summary>
    /// Gives out the array that holds this batch after the headroom that <see cref="Create"/> has left, so that the sender can write a
    /// header there and need not copy the batch. It is given out only once, because sent bytes must not change. A batch that was decoded,
    /// cut or joined has no headroom. Only the thread that drives the core which created the batch may call this.
    /// </summary>
    /// <param name="room">The exact headroom that is needed.</param>
    /// <param name="bytes">The array. The batch follows the headroom, and must not be modified.</param>
    /// <returns>False if there is no such headroom, or it was already taken.</returns>
    public bool TryTakeRoom(int room, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out byte[]? bytes)
    {
        if (_withRoom is not { } array || array.Length != room + Encoded.Length)
        {
            bytes = null;
            return false;
        }

        bytes = array;
        _withRoom = null;
        return true;
    }

    /// <summary>Returns the size in bytes of an entry in a batch: its header, its optional key and session, and its data.</summary>
    internal static int EncodedSize(in ProposedEntry entry) =>
        checked(EntryHeaderSize + (entry.Key != 0 ? 8 : 0) + (entry.SessionId != 0 ? 16 : 0) + entry.Data.Length);

    /// <summary>
    /// Decodes a batch that came from a journal or a peer. All lengths, kinds and the checksum are verified before anything is used. The
    /// batch refers to the given bytes, without a copy.
    /// </summary>
    /// <param name="encoded">Exactly one batch.</param>
    /// <param name="batch">The batch; null if the bytes are invalid.</param>
    /// <param name="error">What is wrong with the bytes; null if they are valid.</param>
    public static bool TryDecode(
        ReadOnlyMemory<byte> encoded,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out EntryBatch? batch,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(false)] out string? error)
    {
        batch = null;
        ReadOnlySpan<byte> span = encoded.Span;
        error = FindHeaderError(span);
        if (error is not null)
        {
            return false;
        }

        uint bodyLength = (uint)(span.Length - HeaderSize);
        long term = BinaryPrimitives.ReadInt64LittleEndian(span[8..]);
        long first = BinaryPrimitives.ReadInt64LittleEndian(span[16..]);
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(span[24..]);
        if (term <= 0 || first <= 0 || count == 0 || count > bodyLength / EntryHeaderSize || first > long.MaxValue - count)
        {
            error = $"entry batch has impossible positions (term {term}, first index {first}, {count} entries)";
            return false;
        }

        error = FindBodyError(span, count);
        if (error is not null)
        {
            return false;
        }

        long gap = 0;
        if (span[1] == FlagGap && !TryReadGap(span[HeaderSize..], first, count, out gap))
        {
            error = $"entry batch has an impossible gap after index {first - 1}";
            return false;
        }

        batch = new EntryBatch(new Term(term), new LogIndex(first), (int)count, encoded, gap);
        return true;
    }

    /// <summary>
    /// Returns the entry at <paramref name="index"/>, or the one after the gap if the index lies in one. It decodes the batch from its
    /// start, so use the enumerator for several entries.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The batch has no such index.</exception>
    public LogEntry this[LogIndex index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(index.Value, FirstIndex.Value, nameof(index));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(index.Value, LastIndex.Value, nameof(index));
            Enumerator entries = GetEnumerator();
            do
            {
                entries.MoveNext();
            }
            while (entries.Current.Id.Index < index);

            return entries.Current;
        }
    }

    /// <summary>
    /// Returns a batch of the entries from <paramref name="first"/> on: this one if it begins there, and otherwise a copy. A copy is needed
    /// only when the batches of two logs do not begin at the same indexes.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The batch has no such index.</exception>
    public EntryBatch From(LogIndex first) => Slice(first, LastIndex);

    /// <summary>
    /// Returns a batch of the entries from <paramref name="first"/> to <paramref name="last"/>, both included: this one if that is all of
    /// them, and otherwise a copy.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The batch does not have both.</exception>
    public EntryBatch Slice(LogIndex first, LogIndex last)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(first.Value, FirstIndex.Value, nameof(first));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(last.Value, LastIndex.Value, nameof(last));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(first.Value, last.Value, nameof(first));
        if (first == FirstIndex && last == LastIndex)
        {
            return this;
        }

        if (HasGap)
        {
            // Only readers of a journal cut a gap, and only one that a later leader has replaced.
            LogEntry entry = this[LastIndex];
            return AfterGap(Term, first, last, last == LastIndex ? new(entry.Kind, entry.Data) : new(EntryKind.NoOp, default));
        }

        ReadOnlySpan<byte> span = Encoded.Span;
        int at = HeaderSize;
        int start = at;
        for (LogIndex index = FirstIndex; index <= last; index = index.Next)
        {
            if (index == first)
            {
                start = at;
            }

            TryMeasure(span[at..], out int length);
            at += length;
        }

        byte[] bytes = GC.AllocateUninitializedArray<byte>(HeaderSize + (at - start));
        span[start..at].CopyTo(bytes.AsSpan(HeaderSize));
        int count = (int)(last - first) + 1;
        WriteHeader(bytes, Term, first, count);
        return new EntryBatch(Term, first, count, bytes);
    }

    /// <summary>
    /// True if <paramref name="next"/> can be merged with this batch: it follows directly, has the same term, and both begin with a command
    /// of a client. Batches that the protocol itself wrote are never merged. A replay of the journal merges small batches to save memory.
    /// </summary>
    /// <param name="next">The batch after this one.</param>
    public bool Joins(EntryBatch next) =>
        next.Term == Term && next.FirstIndex == LastIndex.Next && FirstKind == EntryKind.Normal && next.FirstKind == EntryKind.Normal;

    /// <summary>Merges consecutive batches into one, by copying their entries. A single batch is returned as it is.</summary>
    /// <param name="batches">At least one; each <see cref="Joins"/> the one before.</param>
    public static EntryBatch Join(IReadOnlyList<EntryBatch> batches)
    {
        if (batches.Count == 1)
        {
            return batches[0];
        }

        int size = HeaderSize;
        int count = 0;
        for (int i = 0; i < batches.Count; i++)
        {
            Invariant.That(i == 0 || batches[i - 1].Joins(batches[i]), "Batches that do not follow each other cannot become one.");
            size += batches[i].Encoded.Length - HeaderSize;
            count += batches[i].Count;
        }

        byte[] bytes = GC.AllocateUninitializedArray<byte>(size);
        int at = HeaderSize;
        for (int i = 0; i < batches.Count; i++)
        {
            ReadOnlySpan<byte> body = batches[i].Encoded.Span[HeaderSize..];
            body.CopyTo(bytes.AsSpan(at));
            at += body.Length;
        }

        WriteHeader(bytes, batches[0].Term, batches[0].FirstIndex, count);
        return new EntryBatch(batches[0].Term, batches[0].FirstIndex, count, bytes);
    }

    /// <summary>Walks the entries without allocating.</summary>
    public Enumerator GetEnumerator() => new(this);

    IEnumerator<LogEntry> IEnumerable<LogEntry>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <inheritdoc/>
    public override string ToString() => $"[{Term}:{FirstIndex}..{LastIndex}]";

    /// <summary>True if unused indexes precede the batch's entry, as at the first entry after a restore or a forced recovery.</summary>
    internal bool HasGap => FirstEntryIndex != FirstIndex;

    /// <summary>The kind of the first entry, read from the first byte of the body.</summary>
    private EntryKind FirstKind => (EntryKind)Encoded.Span[HeaderSize];

    /// <summary>
    /// True for the kinds of entries that may follow a gap of unused indexes: a new leader's no-op, or the membership of a forced recovery.
    /// </summary>
    private static bool MayEndGap(EntryKind kind) => kind is EntryKind.NoOp or EntryKind.Membership;

    /// <summary>
    /// Checks the size, version, flags, body length and checksum of an encoded batch. Returns what is wrong; null if nothing is.
    /// </summary>
    private static string? FindHeaderError(ReadOnlySpan<byte> span)
    {
        if (span.Length < HeaderSize)
        {
            return $"entry batch of {span.Length} bytes is shorter than its header of {HeaderSize}";
        }

        if (span[0] != FormatVersion)
        {
            return $"entry batch has format version {span[0]}; this version reads {FormatVersion}";
        }

        if ((span[1] & ~FlagGap) != 0 || span[2] != 0 || span[3] != 0)
        {
            return "entry batch has flags that this version does not know";
        }

        uint bodyLength = BinaryPrimitives.ReadUInt32LittleEndian(span[4..]);
        if (bodyLength != (uint)(span.Length - HeaderSize))
        {
            return $"entry batch says its body has {bodyLength} bytes; there are {span.Length - HeaderSize}";
        }

        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(span[28..]);
        return Checksum(span) == stored ? null : "entry batch has a wrong checksum";
    }

    /// <summary>
    /// Checks that the body of an encoded batch consists of exactly <paramref name="count"/> valid entries. Returns what is wrong; null if
    /// nothing is.
    /// </summary>
    private static string? FindBodyError(ReadOnlySpan<byte> span, uint count)
    {
        int at = HeaderSize;
        for (uint i = 0; i < count; i++)
        {
            if (!TryMeasure(span[at..], out int length))
            {
                return $"entry {i} of {count} in a batch runs over its end";
            }

            at += length;
        }

        return at == span.Length ? null : $"entry batch has {span.Length - at} bytes after its last entry";
    }

    /// <summary>
    /// Reads the size of a gap (indexes that the log skipped after a restore or a forced recovery) from the key of a batch's first entry.
    /// Returns false unless that is the only entry, its kind may follow a gap, and the number is positive and does not overflow the index.
    /// </summary>
    private static bool TryReadGap(ReadOnlySpan<byte> body, long first, uint count, out long gap)
    {
        gap = body[1] == FlagKey ? BinaryPrimitives.ReadInt64LittleEndian(body[EntryHeaderSize..]) : 0;
        return count == 1 && MayEndGap((EntryKind)body[0]) && gap > 0 && gap < long.MaxValue - first;
    }

    /// <summary>
    /// Encodes one entry at the start of <paramref name="target"/>, and returns its size in bytes. A key or session of 0 is left out.
    /// </summary>
    private static int Write(in ProposedEntry entry, Span<byte> target)
    {
        byte flags = 0;
        int at = EntryHeaderSize;
        if (entry.Key != 0)
        {
            flags |= FlagKey;
            BinaryPrimitives.WriteUInt64LittleEndian(target[at..], entry.Key);
            at += 8;
        }

        if (entry.SessionId != 0)
        {
            flags |= FlagSession;
            BinaryPrimitives.WriteUInt64LittleEndian(target[at..], entry.SessionId);
            BinaryPrimitives.WriteUInt64LittleEndian(target[(at + 8)..], entry.SessionSerial);
            at += 16;
        }

        target[0] = (byte)entry.Kind;
        target[1] = flags;
        target[2] = 0;
        target[3] = 0;
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], (uint)entry.Data.Length);
        entry.Data.Span.CopyTo(target[at..]);
        return at + entry.Data.Length;
    }

    /// <summary>
    /// Writes a batch's header at the start of <paramref name="bytes"/>. The body must be there already, because the checksum covers it.
    /// </summary>
    private static void WriteHeader(Span<byte> bytes, Term term, LogIndex firstIndex, int count, byte flags = 0)
    {
        bytes[0] = FormatVersion;
        bytes[1] = flags;
        bytes[2] = 0;
        bytes[3] = 0;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[4..], (uint)(bytes.Length - HeaderSize));
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], firstIndex.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], (uint)count);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[28..], Checksum(bytes));
    }

    /// <summary>
    /// Computes the CRC32C of an encoded batch: over the first 28 bytes of the header, which precede the checksum field, and then the body.
    /// </summary>
    private static uint Checksum(ReadOnlySpan<byte> batch) => Crc32C.Compute(batch[HeaderSize..], Crc32C.Compute(batch[..28]));

    /// <summary>
    /// Reads the encoded size of the entry at the start of <paramref name="span"/>. Returns false if the entry is cut off, or has a kind,
    /// flags or reserved bytes that this version does not know.
    /// </summary>
    private static bool TryMeasure(ReadOnlySpan<byte> span, out int length)
    {
        length = 0;
        if (span.Length < EntryHeaderSize)
        {
            return false;
        }

        byte kind = span[0];
        byte flags = span[1];
        if (kind > (byte)EntryKind.Session || (flags & ~(FlagKey | FlagSession)) != 0 || span[2] != 0 || span[3] != 0)
        {
            return false;
        }

        long total = EntryHeaderSize
            + ((flags & FlagKey) != 0 ? 8 : 0)
            + ((flags & FlagSession) != 0 ? 16 : 0)
            + (long)BinaryPrimitives.ReadUInt32LittleEndian(span[4..]);
        if (total > span.Length)
        {
            return false;
        }

        length = (int)total;
        return true;
    }

    /// <summary>Walks the entries of a batch in order.</summary>
    public struct Enumerator : IEnumerator<LogEntry>
    {
        private readonly EntryBatch _batch;

        /// <summary>The offset in the encoded batch at which the next entry begins.</summary>
        private int _at;

        /// <summary>The number of entries that were returned so far.</summary>
        private int _seen;

        internal Enumerator(EntryBatch batch)
        {
            _batch = batch;
            _at = HeaderSize;
        }

        /// <summary>The entry that the last <see cref="MoveNext"/> found.</summary>
        public LogEntry Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        /// <summary>
        /// Decodes the next entry into <see cref="Current"/>, without copying its data; false after the last one. The bytes need no checks,
        /// because a batch is valid from its creation.
        /// </summary>
        public bool MoveNext()
        {
            if (_seen == _batch.Count)
            {
                return false;
            }

            ReadOnlyMemory<byte> rest = _batch.Encoded[_at..];
            ReadOnlySpan<byte> span = rest.Span;
            int at = EntryHeaderSize;
            ulong key = 0;
            ulong session = 0;
            ulong serial = 0;
            if ((span[1] & FlagKey) != 0)
            {
                key = BinaryPrimitives.ReadUInt64LittleEndian(span[at..]);
                at += 8;
            }

            if ((span[1] & FlagSession) != 0)
            {
                session = BinaryPrimitives.ReadUInt64LittleEndian(span[at..]);
                serial = BinaryPrimitives.ReadUInt64LittleEndian(span[(at + 8)..]);
                at += 16;
            }

            int length = (int)BinaryPrimitives.ReadUInt32LittleEndian(span[4..]);
            Current = new LogEntry(
                new EntryId(_batch.Term, _batch.FirstEntryIndex + _seen),
                (EntryKind)span[0],
                key,
                session,
                serial,
                rest.Slice(at, length));
            _at += at + length;
            _seen++;
            return true;
        }

        /// <inheritdoc/>
        public void Reset()
        {
            _at = HeaderSize;
            _seen = 0;
        }

        /// <inheritdoc/>
        public readonly void Dispose()
        {
        }
    }
}
