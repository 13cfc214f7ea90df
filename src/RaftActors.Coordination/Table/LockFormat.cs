using System.Text;

namespace RaftActors.Coordination.Table;

/// <summary>The bytes of the lock stream's commands and results, each of which is stored as a typed stream's <c>byte[]</c>.</summary>
/// <remarks>
/// Sizes are in bytes. A text is its UTF-8 length (7 bits a byte) and its bytes; a list is a count (4) and its items.
/// <code>
/// Renew          1, session 16, sequence 8, timeout in ms 4, holds nothing 1, owner, list of releases, list of acquires
/// its result     status 1, list of tokens (8 each)
/// Expire         2, session 16, index of the last renewal 8
/// its result     locks freed 4
/// </code>
/// Trailing bytes are skipped. An unknown kind is rejected, so a new kind must wait for a new state machine version.
/// </remarks>
internal static class LockFormat
{
    private const byte RenewKind = 1;
    private const byte ExpireKind = 2;

    /// <summary>Throws for unpaired surrogates, which would otherwise make different names equal.</summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static byte[] Encode(LockCommand.Renew renew) => Write(writer =>
    {
        writer.Write(RenewKind);
        writer.Write(renew.Session.ToByteArray());
        writer.Write(renew.Sequence);
        writer.WriteDuration(renew.Timeout);
        writer.Write(renew.HoldsNothing);
        writer.Write(renew.Owner);
        WriteList(writer, renew.Releases, writer.Write);
        WriteList(writer, renew.Acquires, writer.Write);
    });

    public static byte[] Encode(LockCommand.Expire expire) => Write(writer =>
    {
        writer.Write(ExpireKind);
        writer.Write(expire.Session.ToByteArray());
        writer.Write(expire.RenewedAt);
    });

    public static byte[] Encode(RenewResult result) => Write(writer =>
    {
        writer.Write((byte)result.Status);
        WriteList(writer, result.Tokens, writer.Write);
    });

    public static byte[] EncodeFreed(int locks) => Write(writer => writer.Write(locks));

    /// <exception cref="InvalidDataException">It is no command of this version.</exception>
    public static LockCommand DecodeCommand(byte[] data) => Read<LockCommand>(data, reader => reader.ReadByte() switch
    {
        RenewKind => new LockCommand.Renew(
            reader.ReadGuid(),
            reader.ReadInt64(),
            reader.ReadTimeout(),
            reader.ReadBoolean(),
            reader.ReadName(),
            ReadList(reader, reader.ReadName),
            ReadList(reader, reader.ReadName)),
        ExpireKind => new LockCommand.Expire(reader.ReadGuid(), reader.ReadInt64()),
        byte kind => throw new InvalidDataException($"The lock stream has no command of kind {kind}."),
    });

    public static RenewResult DecodeResult(byte[] data) =>
        Read(data, reader => new RenewResult((RenewStatus)reader.ReadByte(), ReadList(reader, reader.ReadInt64)));

    public static int DecodeFreed(byte[] data) => Read(data, reader => reader.ReadInt32());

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

    private static void WriteList<T>(BinaryWriter writer, IReadOnlyList<T> items, Action<T> write)
    {
        writer.Write(items.Count);
        foreach (T item in items)
        {
            write(item);
        }
    }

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
