using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Protocol;

// The table's format in snapshots: version 1, little-endian, extend-only. Equal tables give equal bytes. The numbers are sizes in bytes.
// Header: version 1, reserved 3, log time in milliseconds 8, number of sessions 4.
// Each session, in order of IDs: ID 8, timeout in milliseconds 8, last used at (log time in milliseconds) 8, last use (index) 8, flags 1
// (1: used since the log last recorded a time), reserved 3, maximum results 4, maximum bytes of results 4, floor 8, number of results 4.
// Each of its results, in order of serials: serial 8, term 8, index 8, flags 1 (1: forgotten), reserved 3, length 4, result.
internal sealed partial class SessionTable
{
    /// <summary>The size in bytes of an encoded session, without its results.</summary>
    internal const int SessionBytes = 56;

    /// <summary>The size in bytes of the fixed part of an encoded result, which precedes its data.</summary>
    internal const int ResultBytes = 32;

    /// <summary>The version of the table's encoding, in its first byte. Any other version is refused.</summary>
    private const byte FormatVersion = 1;

    /// <summary>The size in bytes of an encoded table's header: version, reserved bytes, log time and number of sessions.</summary>
    private const int HeaderBytes = 16;

    /// <summary>The flag of an encoded session that was used since the log last recorded a time.</summary>
    private const byte FlagFresh = 1;

    /// <summary>The flag of an encoded result whose command was applied, but whose data was dropped for lack of room.</summary>
    private const byte FlagForgotten = 1;

    /// <summary>
    /// The bytes that represent this table in a snapshot. No command may be between <see cref="Begin"/> and <see cref="Complete"/>.
    /// </summary>
    public byte[] Encode()
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.SnapshotWithoutSessions)
        {
            return new SessionTable { LogTime = LogTime }.EncodeAll();
        }
#endif
        return EncodeAll();
    }

    /// <summary>Encodes a session without its results into the first <see cref="SessionBytes"/> bytes of <paramref name="at"/>.</summary>
    internal static void Write(ClientSession session, Span<byte> at)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(at, session.Id);
        BinaryPrimitives.WriteInt64LittleEndian(at[8..], Milliseconds(session.Timeout));
        BinaryPrimitives.WriteInt64LittleEndian(at[16..], Milliseconds(session.ActiveAt));
        BinaryPrimitives.WriteInt64LittleEndian(at[24..], session.LastUse.Value);
        at[32] = session.IsFresh ? FlagFresh : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(at[36..], session.MaxResults);
        BinaryPrimitives.WriteInt32LittleEndian(at[40..], session.MaxResultBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(at[44..], session.Floor);
        BinaryPrimitives.WriteInt32LittleEndian(at[52..], session.Results.Count);
    }

    /// <summary>
    /// Encodes a remembered result at the start of <paramref name="at"/>: <see cref="ResultBytes"/> bytes of fixed fields, and then its
    /// data.
    /// </summary>
    internal static void Write(RememberedResult result, Span<byte> at)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(at, result.Serial);
        BinaryPrimitives.WriteInt64LittleEndian(at[8..], result.Id.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[16..], result.Id.Index.Value);
        at[24] = result.IsForgotten ? FlagForgotten : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(at[28..], result.Result.Length);
        result.Result.Span.CopyTo(at[ResultBytes..]);
    }

    /// <summary>
    /// Rebuilds a table from sessions that a state on disk has stored one by one, each followed by its results. Returns null if one of them
    /// is damaged. The <paramref name="deadlines"/> are the two stored times at which the leader is due to write the time into the log.
    /// </summary>
    internal static SessionTable? Assemble(TimeSpan logTime, (TimeSpan, TimeSpan) deadlines, IEnumerable<byte[]> sessions)
    {
        SessionTable table = new() { LogTime = logTime };
        foreach (byte[] session in sessions)
        {
            ReadOnlySpan<byte> at = session;
            if (!table.TryReadSession(ref at) || !at.IsEmpty)
            {
                return null;
            }
        }

        (table._nextExpiry, table._nextFresh) = deadlines;
        return table;
    }

    /// <summary>
    /// Encodes the header and all sessions with their results, in the order of IDs and serial numbers, so that equal tables give equal
    /// bytes.
    /// </summary>
    private byte[] EncodeAll()
    {
        long size = HeaderBytes;
        foreach (ClientSession session in _sessions.Values)
        {
            size += SessionBytes + session.Bytes + (ResultBytes * (long)session.Results.Count);
        }

        byte[] bytes = new byte[checked((int)size)];
        bytes[0] = FormatVersion;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(4), Milliseconds(LogTime));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), _sessions.Count);
        Span<byte> at = bytes.AsSpan(HeaderBytes);
        foreach (ClientSession session in _sessions.Values)
        {
            Write(session, at);
            at = at[SessionBytes..];
            foreach (RememberedResult result in session.Results.Values)
            {
                Write(result, at);
                at = at[(ResultBytes + result.Result.Length)..];
            }
        }

        return bytes;
    }

    /// <summary>Reads a table from a snapshot.</summary>
    /// <param name="bytes">What <see cref="Encode"/> wrote.</param>
    /// <param name="table">The table, when the bytes are one.</param>
    /// <param name="error">What is wrong, when they are not.</param>
    public static bool TryDecode(
        ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out SessionTable? table, [NotNullWhen(false)] out string? error)
    {
        table = null;
        if (bytes.Length < HeaderBytes || bytes[0] != FormatVersion)
        {
            error = bytes.Length < HeaderBytes
                ? $"a table of sessions of {bytes.Length} bytes"
                : $"a table of sessions of version {bytes[0]}; this version reads {FormatVersion}";
            return false;
        }

        SessionTable read = new();
        int count = BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]);
        ReadOnlySpan<byte> at = bytes[HeaderBytes..];
        bool isPossible = SessionControl.TryTime(BinaryPrimitives.ReadInt64LittleEndian(bytes[4..]), out TimeSpan logTime)
            && count >= 0
            && count <= at.Length / SessionBytes;
        read.LogTime = logTime;
        for (int i = 0; isPossible && i < count; i++)
        {
            isPossible = read.TryReadSession(ref at);
        }

        if (!isPossible || !at.IsEmpty)
        {
            error = "a table of sessions with impossible contents";
            return false;
        }

        error = null;
        table = read;
        return true;
    }

    /// <summary>
    /// Decodes one session with its results from the start of <paramref name="at"/>, adds it to this table, and advances the span past it.
    /// Returns false if the bytes are cut off or invalid, or repeat an ID.
    /// </summary>
    private bool TryReadSession(ref ReadOnlySpan<byte> at)
    {
        if (at.Length < SessionBytes
            || !SessionControl.TryTime(BinaryPrimitives.ReadInt64LittleEndian(at[8..]), out TimeSpan timeout)
            || !SessionControl.TryTime(BinaryPrimitives.ReadInt64LittleEndian(at[16..]), out TimeSpan activeAt))
        {
            return false;
        }

        ulong id = BinaryPrimitives.ReadUInt64LittleEndian(at);
        long lastUse = BinaryPrimitives.ReadInt64LittleEndian(at[24..]);
        int maxResults = BinaryPrimitives.ReadInt32LittleEndian(at[36..]);
        int maxResultBytes = BinaryPrimitives.ReadInt32LittleEndian(at[40..]);
        SessionLimits limits = new(timeout, MaxSessions: 1, maxResults, maxResultBytes);
        ulong floor = BinaryPrimitives.ReadUInt64LittleEndian(at[44..]);
        int results = BinaryPrimitives.ReadInt32LittleEndian(at[52..]);
        bool isFresh = (at[32] & FlagFresh) != 0;
        bool areFieldsValid = id != 0 && lastUse > 0 && floor != 0 && limits.IsPossible && results >= 0 && results <= maxResults;
        if (!areFieldsValid || _sessions.ContainsKey(id))
        {
            return false;
        }

        ClientSession session = new(id, timeout, maxResults, maxResultBytes)
        {
            LastUse = new LogIndex(lastUse),
            ActiveAt = activeAt,
            Floor = floor,
        };
        at = at[SessionBytes..];
        for (int i = 0; i < results; i++)
        {
            if (!TryReadResult(session, ref at))
            {
                return false;
            }
        }

        _sessions.Add(id, session);
        _nextExpiry = Min(_nextExpiry, session.ExpiresAt);
        if (isFresh)
        {
            RecordUse(session, session.LastUse);
        }

        return true;
    }

    /// <summary>
    /// Decodes one result from the start of <paramref name="at"/>, adds it to the session, and advances the span past it. Returns false if
    /// the bytes are cut off or invalid, or repeat a serial number.
    /// </summary>
    private static bool TryReadResult(ClientSession session, ref ReadOnlySpan<byte> at)
    {
        if (at.Length < ResultBytes)
        {
            return false;
        }

        ulong serial = BinaryPrimitives.ReadUInt64LittleEndian(at);
        Term term = new(BinaryPrimitives.ReadInt64LittleEndian(at[8..]));
        EntryId id = new(term, new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(at[16..])));
        int length = BinaryPrimitives.ReadInt32LittleEndian(at[28..]);
        if (id.Term.Value <= 0 || id.Index.Value <= 0 || length < 0 || length > at.Length - ResultBytes
            || session.Results.TryGetValue(serial, out _))
        {
            return false;
        }

        RememberedResult result = new(session, serial, id)
        {
            IsRemembered = true,
            IsForgotten = (at[24] & FlagForgotten) != 0,
            Result = at.Slice(ResultBytes, length).ToArray(),
        };
        session.Results.Add(result);
        session.Bytes += length;
        at = at[(ResultBytes + length)..];
        return true;
    }

    /// <summary>Converts a time to whole milliseconds, the unit in which the table's times are stored.</summary>
    private static long Milliseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMillisecond;
}
