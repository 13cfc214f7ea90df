using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Commands;

/// <summary>What an entry of a typed stream may have in front of its command. Part of typed format 1 (<see cref="LogRules"/>).</summary>
/// <remarks>
/// Two parts, each optional, little-endian. The leader's stamp: 0x11, flags 1, time 8 (UTC, in ticks of 100 ns since the year 1); flag 1
/// says that the idempotency keys, and flag 2 that the timers, have reached their limit. Then: <see cref="EnvelopeKind"/> 1, number 8,
/// length of the key 2, key in UTF-8. Limits and retention are in the entry so that members with different settings apply it alike.
/// Since 0.4.0 a proposal with an idempotency key may come with a stamp of its client (<see cref="Dated"/>), which the leader replaces.
/// </remarks>
internal readonly record struct CommandEnvelope(
    long? Time, byte Flags, EnvelopeKind Kind, long Number, string Key, ReadOnlyMemory<byte> Command)
{
    public const byte KeysFull = 1;
    public const byte TimersFull = 2;

    /// <summary>The leader's types are not the finalized ones. Releases up to 0.4.0 neither set nor heed it.</summary>
    public const byte Unfinalized = 4;
    public const long Released = -1;
    public const int MaxKeyBytes = 256;
    public const int StampSize = 10;

    private const byte StampKind = 0x11;
    private const int HeadSize = 11;

    private static readonly byte LastKind = (byte)Enum.GetValues<EnvelopeKind>().Max();

    /// <summary>
    /// A key without a command. Its leader stamps it with <see cref="KeysFull"/>, so that members of every release remove their expired
    /// keys and do nothing else. A leader of release 0.4.0 does not, so it is never forwarded.
    /// </summary>
    public static ReadOnlyMemory<byte> KeyExpiry { get; } = Wrap(EnvelopeKind.Idempotent, 0, "\0expire", []);

    public static bool IsPresent(ReadOnlySpan<byte> entry) => entry is [>= StampKind and var kind, ..] && kind <= LastKind;

    public static bool IsIdempotent(ReadOnlySpan<byte> proposal) => proposal is [(byte)EnvelopeKind.Idempotent, ..];

    /// <summary>False for the entries of a typed stream that hold nothing of the application's, such as a reader's position.</summary>
    public static bool HasCommand(ReadOnlyMemory<byte> entry) => TryRead(entry) is not { Command.IsEmpty: true };

    /// <summary>
    /// A command with a key, and the date of its first attempt. A leader takes it only while it would still know the key of any earlier
    /// attempt, so that not even a copy that arrives hours later is applied again. Releases up to 0.3.0 refuse it.
    /// </summary>
    public static byte[] Dated(ReadOnlySpan<byte> keyed, DateTimeOffset date) => Stamp(keyed, date.UtcTicks, 0, TimeSpan.Zero);

    /// <summary>The proposal without the date of its client.</summary>
    public static ReadOnlySpan<byte> Undated(ReadOnlySpan<byte> proposal) =>
        proposal is [StampKind, ..] && proposal.Length > StampSize ? proposal[StampSize..] : proposal;

    /// <summary>The bytes as they were proposed.</summary>
    public static byte[] WithoutStamp(ReadOnlySpan<byte> entry)
    {
        byte[] proposal = Undated(entry).ToArray();
        if (IsIdempotent(proposal) && proposal.Length >= HeadSize)
        {
            proposal.AsSpan(1, sizeof(long)).Clear();
        }

        return proposal;
    }

    /// <summary>Null if the key can be stored exactly.</summary>
    public static string? WhyInvalid(string? key)
    {
        Span<byte> bytes = stackalloc byte[MaxKeyBytes];
        return string.IsNullOrEmpty(key)
            ? "must not be empty"
            : Utf8.FromUtf16(key, bytes, out _, out _, replaceInvalidSequences: false) switch
            {
                OperationStatus.Done => null,
                OperationStatus.DestinationTooSmall => $"must not be longer than {MaxKeyBytes} bytes in UTF-8",
                _ => "must not contain half of a surrogate pair",
            };
    }

    public static void CheckKey(string? key, string what, string parameter)
    {
        if (WhyInvalid(key) is { } why)
        {
            throw OwnFailure.Mark(new ArgumentException($"{what} {why}.", parameter));
        }
    }

    public static byte[] Wrap(EnvelopeKind kind, long number, string key, ReadOnlySpan<byte> command)
    {
        int length = Encoding.UTF8.GetByteCount(key);
        byte[] bytes = new byte[HeadSize + length + command.Length];
        bytes[0] = (byte)kind;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), number);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(9), (ushort)length);
        Encoding.UTF8.GetBytes(key, bytes.AsSpan(HeadSize));
        command.CopyTo(bytes.AsSpan(HeadSize + length));
        return bytes;
    }

    public static byte[] Stamp(ReadOnlySpan<byte> proposal, long time, byte flags, TimeSpan keyRetention)
    {
        byte[] bytes = new byte[StampSize + proposal.Length];
        (bytes[0], bytes[1]) = (StampKind, flags);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(2), time);
        proposal.CopyTo(bytes.AsSpan(StampSize));
        if (IsIdempotent(proposal))
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(StampSize + 1), keyRetention.Ticks);
        }

        return bytes;
    }

    /// <exception cref="InvalidDataException">The envelope is damaged.</exception>
    public static CommandEnvelope Read(ReadOnlyMemory<byte> entry) =>
        TryRead(entry) ?? throw new InvalidDataException("The envelope of the command is damaged.");

    /// <summary>Null if the envelope is damaged. An entry without one is all command.</summary>
    public static CommandEnvelope? TryRead(ReadOnlyMemory<byte> entry)
    {
        (long? time, byte flags) = (null, 0);
        if (entry.Span is [StampKind, ..])
        {
            time = entry.Length < StampSize ? -1 : BinaryPrimitives.ReadInt64LittleEndian(entry.Span[2..]);
            if (time < 0 || time > DateTimeOffset.MaxValue.UtcTicks)
            {
                return null;
            }

            flags = entry.Span[1];
            entry = entry[StampSize..];
        }

        ReadOnlySpan<byte> rest = entry.Span;
        if (!IsPresent(rest))
        {
            return new(time, flags, EnvelopeKind.None, 0, string.Empty, entry);
        }

        int length = rest.Length < HeadSize || rest[0] == StampKind ? 0 : BinaryPrimitives.ReadUInt16LittleEndian(rest[9..]);
        if (length is 0 or > MaxKeyBytes || length > rest.Length - HeadSize)
        {
            return null;
        }

        long number = BinaryPrimitives.ReadInt64LittleEndian(rest[1..]);
        string key = Encoding.UTF8.GetString(rest.Slice(HeadSize, length));
        return new(time, flags, (EnvelopeKind)rest[0], number, key, entry[(HeadSize + length)..]);
    }
}
