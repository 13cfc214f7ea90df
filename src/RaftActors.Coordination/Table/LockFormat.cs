using System.Text;

namespace RaftActors.Coordination.Table;

/// <summary>The bytes of the lock stream's commands and results, each of which is stored as a typed stream's <c>byte[]</c>.</summary>
/// <remarks>
/// Sizes are in bytes. A text is its UTF-8 length (7 bits a byte) and its bytes; a list is a count (4) and its items.
/// <code>
/// Renew          1, session 16, sequence 8, timeout in ms 4, holds nothing 1, owner, list of releases, list of acquires,
///                [for each acquire: ticket 8, scope; list of joins (ticket 8, name); list of tickets that leave (8 each)]
/// its result     status 1, list of tokens (8 each), [queued since 8, list of turns (8 each), list of refused joins (8 each)]
/// Expire         2, session 16, index of the last renewal 8
/// its result     locks freed 4
/// PassOver       3, session 16, index of the last renewal 8
/// its result     turns lost 4
/// WakeUp         session 16, list of turns (8 each); a message, which is not stored
/// the query      1, name of a lock, prefix of owners; under any version
/// its answer     list of (session 16, owner, index of the last renewal 8, holds that lock 1)
/// </code>
/// Version 1 of the state machine adds kind 3 and the optional parts in brackets.
/// Trailing bytes are skipped. An unknown kind is rejected, so a new kind must wait for a new state machine version.
/// </remarks>
internal static class LockFormat
{
    /// <summary>The state machine version that has queues and scopes.</summary>
    public const int QueueVersion = 1;

    private const byte RenewKind = 1;
    private const byte ExpireKind = 2;
    private const byte PassOverKind = 3;
    private const byte SessionsQuery = 1;

    /// <summary>Throws for unpaired surrogates, which would otherwise make different names equal.</summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static byte[] Encode(LockCommand command) => Write(writer =>
    {
        writer.Write(command switch { LockCommand.Renew => RenewKind, LockCommand.Expire => ExpireKind, _ => PassOverKind });
        writer.Write(command.Session.ToByteArray());
        switch (command)
        {
            case LockCommand.Renew renew:
                WriteRenew(writer, renew);
                break;
            case LockCommand.Expire expire:
                writer.Write(expire.RenewedAt);
                break;
            case LockCommand.PassOver pass:
                writer.Write(pass.RenewedAt);
                break;
        }
    });

    public static byte[] Encode(RenewResult result) => Write(writer =>
    {
        writer.Write((byte)result.Status);
        writer.WriteList(result.Tokens, writer.Write);
        if (result.Queues is { } queues)
        {
            writer.Write(queues.Since);
            writer.WriteList(queues.Turns, writer.Write);
            writer.WriteList(queues.Refused, writer.Write);
        }
    });

    public static byte[] Encode(WakeUp wakeUp) => Write(writer =>
    {
        writer.Write(wakeUp.Session.ToByteArray());
        writer.WriteList(wakeUp.Turns, writer.Write);
    });

    public static byte[] Encode(IReadOnlyCollection<SessionInfo> sessions) => Write(writer => writer.WriteList(sessions, session =>
    {
        writer.Write(session.Id.ToByteArray());
        writer.Write(session.Owner);
        writer.Write(session.RenewedAt);
        writer.Write(session.IsHolder);
    }));

    public static byte[] EncodeQuery(string name, string prefix) => Write(writer =>
    {
        writer.Write(SessionsQuery);
        writer.Write(name);
        writer.Write(prefix);
    });

    public static byte[] EncodeCount(int count) => Write(writer => writer.Write(count));

    /// <summary>Reads a command as that version of the state machine does.</summary>
    /// <exception cref="InvalidDataException">It is no command of that version.</exception>
    public static LockCommand DecodeCommand(byte[] data, int version) => Read<LockCommand>(data, reader => reader.ReadByte() switch
    {
        RenewKind => ReadRenew(reader, version),
        ExpireKind => new LockCommand.Expire(reader.ReadGuid(), reader.ReadInt64()),
        PassOverKind when version >= QueueVersion => new LockCommand.PassOver(reader.ReadGuid(), reader.ReadInt64()),
        byte kind => throw new InvalidDataException($"The lock stream has no command of kind {kind}."),
    });

    public static RenewResult DecodeResult(byte[] data) => Read(data, reader =>
        new RenewResult((RenewStatus)reader.ReadByte(), ReadNumbers(reader))
        {
            Queues = IsAtEnd(reader) ? null : new QueueStatus(reader.ReadInt64(), ReadNumbers(reader), ReadNumbers(reader)),
        });

    public static WakeUp DecodeWakeUp(byte[] data) => Read(data, reader => new WakeUp(reader.ReadGuid(), ReadNumbers(reader)));

    public static (string Name, string Prefix) DecodeQuery(byte[] data) => Read(data, reader => reader.ReadByte() == SessionsQuery
        ? (reader.ReadName(), reader.ReadName())
        : throw new InvalidDataException("The lock stream has no such query."));

    public static List<SessionInfo> DecodeSessions(byte[] data) => Read(data, reader =>
        ReadList(reader, () => new SessionInfo(reader.ReadGuid(), reader.ReadName(), reader.ReadInt64(), reader.ReadBoolean())));

    public static int DecodeCount(byte[] data) => Read(data, reader => reader.ReadInt32());

    public static byte[] Write(Action<BinaryWriter> write)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes, Utf8);
        write(writer);
        return bytes.ToArray();
    }

    public static T Read<T>(byte[] data, Func<BinaryReader, T> read)
    {
        using BinaryReader reader = new(new MemoryStream(data), Utf8);
        try
        {
            return read(reader);
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            throw new InvalidDataException("The data is truncated, or is not that of the lock stream.", e);
        }
    }

    // Rounded up: the voters must never wait less than the holder assumes.
    public static void WriteDuration(this BinaryWriter writer, TimeSpan duration) =>
        writer.Write((int)Math.Ceiling(duration.TotalMilliseconds));

    public static Guid ReadGuid(this BinaryReader reader) => new(reader.ReadBytes(16));

    public static TimeSpan ReadTimeout(this BinaryReader reader)
    {
        TimeSpan timeout = TimeSpan.FromMilliseconds(reader.ReadInt32());
        return timeout >= LockLimits.MinTimeout && timeout <= LockLimits.MaxTimeout
            ? timeout
            : throw new InvalidDataException("A session's timeout must be between 1 second and 1 day.");
    }

    public static string ReadName(this BinaryReader reader)
    {
        int length = reader.Read7BitEncodedInt();
        if (length is < 0 or > LockLimits.NameBytes)
        {
            throw new InvalidDataException($"A name may have {LockLimits.NameBytes} bytes.");
        }

        byte[] bytes = reader.ReadBytes(length);
        return bytes.Length == length ? Utf8.GetString(bytes) : throw new EndOfStreamException();
    }

    public static void WriteList<T>(this BinaryWriter writer, IReadOnlyCollection<T> items, Action<T> write)
    {
        writer.Write(items.Count);
        foreach (T item in items)
        {
            write(item);
        }
    }

    private static void WriteRenew(BinaryWriter writer, LockCommand.Renew renew)
    {
        writer.Write(renew.Sequence);
        writer.WriteDuration(renew.Timeout);
        writer.Write(renew.HoldsNothing);
        writer.Write(renew.Owner);
        writer.WriteList(renew.Releases, writer.Write);
        writer.WriteList(renew.Acquires, writer.Write);
        if (renew.Trailer is not { } trailer)
        {
            return;
        }

        foreach (LockTerms terms in trailer.Terms)
        {
            writer.Write(terms.Ticket);
            writer.Write(terms.Scope);
        }

        writer.WriteList(trailer.Joins, join =>
        {
            writer.Write(join.Ticket);
            writer.Write(join.Name);
        });
        writer.WriteList(trailer.Leaves, writer.Write);
    }

    private static LockCommand.Renew ReadRenew(BinaryReader reader, int version)
    {
        LockCommand.Renew renew = new(
            reader.ReadGuid(),
            reader.ReadInt64(),
            reader.ReadTimeout(),
            reader.ReadBoolean(),
            reader.ReadName(),
            ReadList(reader, reader.ReadName),
            ReadList(reader, reader.ReadName));
        return version < QueueVersion || IsAtEnd(reader) ? renew : renew with
        {
            Trailer = new RenewTrailer(
                [.. renew.Acquires.Select(_ => new LockTerms(reader.ReadInt64(), reader.ReadName()))],
                ReadList(reader, () => new QueueJoin(reader.ReadInt64(), reader.ReadName())),
                ReadNumbers(reader)),
        };
    }

    private static bool IsAtEnd(BinaryReader reader) => reader.BaseStream.Position == reader.BaseStream.Length;

    private static List<long> ReadNumbers(BinaryReader reader) => ReadList(reader, reader.ReadInt64);

    // Not sized by the count, which may be wrong.
    private static List<T> ReadList<T>(BinaryReader reader, Func<T> read)
    {
        List<T> items = [];
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            items.Add(read());
        }

        return items;
    }
}
