using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Commands;

/// <summary>
/// The decoded prefix that an entry of a typed stream may have in front of its command: the leader's stamp, and an idempotency key, a timer
/// or a reader's position. Part of typed format 1 (<see cref="LogRules"/>).
/// </summary>
/// <remarks>
/// Two parts, each optional, little-endian. The number after the name of a field is its size in bytes.
/// The leader's stamp: 0x11, flags 1, time 8 (UTC, in ticks of 100 ns since the year 1); flag 1
/// says that the idempotency keys, and flag 2 that the timers, have reached their limit. From typed format 3 on, flag 128 says that the
/// stamp ends with a random seed 16. Then: <see cref="EnvelopeKind"/> 1, number 8, length of the key 2, key in UTF-8.
/// Limits and retention are in the entry so that members with different settings apply it alike.
/// A proposal with an idempotency key may come with a stamp of its client (<see cref="Dated"/>), which the leader replaces.
/// </remarks>
/// <param name="Time">The stamp's time in UTC ticks; null without a stamp.</param>
/// <param name="Flags">The stamp's flags, such as <see cref="KeysFull"/>; 0 without a stamp.</param>
/// <param name="Kind">What the key is: an idempotency key, a timer's key or a reader's name; <c>None</c> without a key.</param>
/// <param name="Number">
/// By kind: the key's retention in ticks, what tells the timer from others with its key, or the reader's position.
/// </param>
/// <param name="Key">The idempotency key, the timer's key or the reader's name; empty if there is none.</param>
/// <param name="Command">The encoded command after the envelope; empty if none follows.</param>
internal readonly record struct CommandEnvelope(
    long? Time, byte Flags, EnvelopeKind Kind, long Number, string Key, ReadOnlyMemory<byte> Command)
{
    /// <summary>
    /// The flag in a stamp which says that the idempotency keys have reached their limit. The leader decides that for all members.
    /// </summary>
    public const byte KeysFull = 1;

    /// <summary>The flag in a stamp which says that the timers have reached their limit. The leader decides that for all members.</summary>
    public const byte TimersFull = 2;

    /// <summary>
    /// The flag in a stamp which says that the leader's types are not the finalized ones, because a new build is being deployed. The
    /// command's events are then also kept as that build emits them.
    /// </summary>
    public const byte Unfinalized = 4;

    /// <summary>
    /// The position that is recorded for a named reader of the log to release it: members then no longer keep entries for that reader.
    /// </summary>
    public const long Released = -1;

    /// <summary>The longest idempotency key, timer key or reader's name, in UTF-8 bytes.</summary>
    public const int MaxKeyBytes = 256;

    /// <summary>
    /// The bytes of a stamp without a seed, which a leader puts in front of a command to give it the replicated time: 1 for its kind, 1 for
    /// the flags, and 8 for the time.
    /// </summary>
    public const int StampSize = 10;

    /// <summary>
    /// The first byte of a stamp, the prefix that gives a command its time. The values of <see cref="EnvelopeKind"/> follow it, so one
    /// range identifies any envelope.
    /// </summary>
    private const byte StampKind = 0x11;

    /// <summary>The flag in a stamp which says that a <see cref="Seed"/> follows the time.</summary>
    private const byte Seeded = 128;

    /// <summary>The bytes of a stamp that has a <see cref="Seed"/>.</summary>
    private const int SeededStampSize = StampSize + 16;

    /// <summary>
    /// The bytes in front of the key in the keyed part of an envelope: 1 for the kind, 8 for the number, and 2 for the key's length.
    /// </summary>
    private const int HeadSize = 11;

    /// <summary>The highest <see cref="EnvelopeKind"/>, which ends the range of first bytes that begin an envelope.</summary>
    private static readonly byte LastKind = (byte)Enum.GetValues<EnvelopeKind>().Max();

    /// <summary>
    /// The proposal that makes members remove their expired idempotency keys: a key without a command. The leader stamps it with
    /// <see cref="KeysFull"/>, so that members do nothing else with it. Only the leader proposes it.
    /// </summary>
    public static ReadOnlyMemory<byte> KeyExpiry { get; } = Wrap(EnvelopeKind.Idempotent, 0, "\0expire", []);

    /// <summary>
    /// The secret from which the command's random numbers follow, which the leader has taken from the system. It is 0 for a command that
    /// cannot draw any, and before typed format 3.
    /// </summary>
    public UInt128 Seed { get; init; }

    /// <summary>True if the bytes begin with an envelope: with a stamp, or with one of the <see cref="EnvelopeKind"/> values.</summary>
    public static bool IsPresent(ReadOnlySpan<byte> entry) => entry is [>= StampKind and var kind, ..] && kind <= LastKind;

    /// <summary>
    /// True if the bytes begin with an idempotency key. A stamp or date in front of it must have been removed, as by <see cref="Undated"/>.
    /// </summary>
    public static bool IsIdempotent(ReadOnlySpan<byte> proposal) => proposal is [(byte)EnvelopeKind.Idempotent, ..];

    /// <summary>
    /// True if an entry of a typed stream has a command of the application, or a damaged envelope. False if it is only an envelope, such as
    /// a reader's position.
    /// </summary>
    public static bool HasCommand(ReadOnlyMemory<byte> entry) => TryRead(entry) is not { Command.IsEmpty: true };

    /// <summary>
    /// Puts the date of its first attempt in front of a command with an idempotency key, in the form of a stamp. A leader accepts it only
    /// while it would still know the key of any earlier attempt, so that not even a copy that arrives hours later is applied again.
    /// </summary>
    public static byte[] Dated(ReadOnlySpan<byte> keyed, DateTimeOffset date) => Stamp(keyed, date.UtcTicks, 0, TimeSpan.Zero);

    /// <summary>
    /// Returns the bytes without the stamp (the prefix with a time) at their start. In a proposal, that is the date of the client's first
    /// attempt. Bytes without a stamp are returned unchanged.
    /// </summary>
    public static ReadOnlySpan<byte> Undated(ReadOnlySpan<byte> proposal) =>
        proposal is [StampKind, ..] && proposal.Length > SizeOfStamp(proposal) ? proposal[SizeOfStamp(proposal)..] : proposal;

    /// <summary>
    /// Returns an entry as it would be without its <see cref="Seed"/>. Subscribers get it so: the seed is a secret of the members, and a
    /// client of release 0.7.0 could not read it.
    /// </summary>
    public static ReadOnlyMemory<byte> WithoutSeed(ReadOnlyMemory<byte> entry)
    {
        ReadOnlySpan<byte> bytes = entry.Span;
        if (bytes is not [StampKind, >= Seeded and var flags, ..] || bytes.Length < SeededStampSize)
        {
            return entry;
        }

        return (byte[])[StampKind, (byte)(flags - Seeded), .. bytes[2..StampSize], .. bytes[SeededStampSize..]];
    }

    /// <summary>
    /// Returns a copy of an entry without what the leader has added: the stamp with the time, and the idempotency key's retention. These
    /// are the bytes that were proposed, apart from a client's date.
    /// </summary>
    public static byte[] WithoutStamp(ReadOnlySpan<byte> entry)
    {
        byte[] proposal = Undated(entry).ToArray();
        if (IsIdempotent(proposal) && proposal.Length >= HeadSize)
        {
            proposal.AsSpan(1, sizeof(long)).Clear();
        }

        return proposal;
    }

    /// <summary>
    /// Explains why an idempotency key, a timer's key or a reader's name cannot be stored exactly, as the end of a sentence about it: it is
    /// empty, too long or not valid Unicode. Null if it is valid.
    /// </summary>
    public static string? WhyInvalid(string? key)
    {
        if (string.IsNullOrEmpty(key))
        {
            return "must not be empty";
        }

        Span<byte> bytes = stackalloc byte[MaxKeyBytes];
        return Utf8.FromUtf16(key, bytes, out _, out _, replaceInvalidSequences: false) switch
        {
            OperationStatus.Done => null,
            OperationStatus.DestinationTooSmall => $"must not be longer than {MaxKeyBytes} bytes in UTF-8",
            _ => "must not contain half of a surrogate pair",
        };
    }

    /// <summary>
    /// Throws an <see cref="ArgumentException"/> for <paramref name="parameter"/> if a key cannot be stored exactly.
    /// <paramref name="what"/> names the key in the message, as in "An idempotency key".
    /// </summary>
    public static void CheckKey(string? key, string what, string parameter)
    {
        if (WhyInvalid(key) is { } why)
        {
            throw OwnFailure.Mark(new ArgumentException($"{what} {why}.", parameter));
        }
    }

    /// <summary>
    /// Puts the keyed part of an envelope in front of a command: its kind, its number, and the key in UTF-8 with its length.
    /// </summary>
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

    /// <summary>
    /// Puts a stamp with these flags and this time, in UTC ticks, in front of a proposal. If the proposal has an idempotency key, the
    /// retention becomes that envelope's number, so that all members keep the key equally long. A seed of 0 takes no space.
    /// </summary>
    public static byte[] Stamp(ReadOnlySpan<byte> proposal, long time, byte flags, TimeSpan keyRetention, UInt128 seed = default)
    {
        int size = seed == 0 ? StampSize : SeededStampSize;
        byte[] bytes = new byte[size + proposal.Length];
        bytes[0] = StampKind;
        bytes[1] = flags;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(2), time);
        if (seed != 0)
        {
            bytes[1] |= Seeded;
            BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(StampSize), seed);
        }

        proposal.CopyTo(bytes.AsSpan(size));
        if (IsIdempotent(proposal))
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(size + 1), keyRetention.Ticks);
        }

        return bytes;
    }

    /// <summary>Splits an entry into its envelope and its command, like <see cref="TryRead"/>, but throws if that fails.</summary>
    /// <exception cref="InvalidDataException">The envelope is damaged.</exception>
    public static CommandEnvelope Read(ReadOnlyMemory<byte> entry) =>
        TryRead(entry) ?? throw new InvalidDataException("The envelope of the command is damaged.");

    /// <summary>
    /// Splits an entry into its envelope and its command; null if the envelope is damaged. Both parts of an envelope are optional, and an
    /// entry without either is all command.
    /// </summary>
    public static CommandEnvelope? TryRead(ReadOnlyMemory<byte> entry)
    {
        long? time = null;
        byte flags = 0;
        UInt128 seed = 0;
        if (entry.Span is [StampKind, ..])
        {
            int size = SizeOfStamp(entry.Span);
            if (entry.Length < size)
            {
                return null;
            }

            time = BinaryPrimitives.ReadInt64LittleEndian(entry.Span[2..]);
            if (time < 0 || time > DateTimeOffset.MaxValue.UtcTicks)
            {
                return null;
            }

            flags = entry.Span[1];
            seed = size == SeededStampSize ? BinaryPrimitives.ReadUInt128LittleEndian(entry.Span[StampSize..]) : 0;
            entry = entry[size..];
        }

        ReadOnlySpan<byte> rest = entry.Span;
        if (!IsPresent(rest))
        {
            return new(time, flags, EnvelopeKind.None, 0, string.Empty, entry) { Seed = seed };
        }

        bool isSecondStamp = rest[0] == StampKind;
        if (isSecondStamp || rest.Length < HeadSize)
        {
            return null;
        }

        int keyLength = BinaryPrimitives.ReadUInt16LittleEndian(rest[9..]);
        if (keyLength is 0 or > MaxKeyBytes || keyLength > rest.Length - HeadSize)
        {
            return null;
        }

        long number = BinaryPrimitives.ReadInt64LittleEndian(rest[1..]);
        string key = Encoding.UTF8.GetString(rest.Slice(HeadSize, keyLength));
        return new(time, flags, (EnvelopeKind)rest[0], number, key, entry[(HeadSize + keyLength)..]) { Seed = seed };
    }

    /// <summary>The size of the stamp at the start of these bytes, by its flags.</summary>
    private static int SizeOfStamp(ReadOnlySpan<byte> stamped) => stamped is [_, >= Seeded, ..] ? SeededStampSize : StampSize;
}
