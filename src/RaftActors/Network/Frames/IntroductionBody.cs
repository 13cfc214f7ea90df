using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The body of an introduction, little-endian, extend-only: context 8, flags 1 (1 asks), reserved 1, number of members 2, and for each id 4, the entry that took it in (term 8, index 8), incarnation 8.
/// With flag 2 there follow the identity in the sender's log 4, the length of its membership 4 and that membership; with flag 4 then its
/// founding record (<see cref="FoundingBytes"/>). Flag 8 is a veto of the founding.
/// </summary>
/// <remarks>
/// An empty sender sets flag 16 to say that it compares files to import. With flag 32 it is set to import one. Its membership is then
/// written as empty, so that release 0.7.0 does not found the stream with it, and the real one follows with its length. With flag 64
/// its file comes last: fingerprint 8, version 4, rows 8.
/// </remarks>
internal static class IntroductionBody
{
    private const int Head = 12;
    private const byte FlagAsks = 1;
    private const byte FlagMembership = 2;
    private const byte FlagFounding = 4;
    private const byte FlagVeto = 8;
    private const byte FlagCompares = 16;
    private const byte FlagImports = 32;
    private const byte FlagFile = 64;
    private const int FileSize = 20;

    public static PeerFrame Encode(Introduction message, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.Introduction, from, to, message.Term, LogIndex.Zero, false, stream, identity);
        byte[] history = EncodeHistory(message);
        byte[] frame = header.Allocate(Head + (MemberMetBytes.Size * message.Known.Length) + history.Length);
        Span<byte> body = frame.AsSpan(header.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(body, message.Context);
        body[8] = message.Asks ? FlagAsks : (byte)0;
        if (history.Length > 0)
        {
            body[8] |= (byte)(FlagMembership | (message.Founding is null ? 0 : FlagFounding));
            body[8] |= message.VetoesFounding ? FlagVeto : (byte)0;
            body[8] |= message.ComparesFiles ? FlagCompares : (byte)0;
            body[8] |= message.DefersFounding ? FlagImports : (byte)0;
            body[8] |= message is { DefersFounding: true, File: not null } ? FlagFile : (byte)0;
            BinaryPrimitives.WriteUInt32LittleEndian(history, message.LogIdentity.Value);
            history.CopyTo(body[^history.Length..]);
        }

        body[9] = 0;
        BinaryPrimitives.WriteUInt16LittleEndian(body[10..], checked((ushort)message.Known.Length));
        body = body[Head..];
        foreach (MemberMet known in message.Known)
        {
            MemberMetBytes.Write(body, known);
            body = body[MemberMetBytes.Size..];
        }

        return PeerFrameHeader.Seal(frame);
    }

    public static bool TryDecode(in PeerFrameHeader header, ReadOnlySpan<byte> body, [NotNullWhen(true)] out PeerMessage? message, [NotNullWhen(false)] out string? error)
    {
        message = null;
        int count = body.Length < Head ? -1 : BinaryPrimitives.ReadUInt16LittleEndian(body[10..]);
        if (count < 0 || count > (body.Length - Head) / MemberMetBytes.Size)
        {
            error = $"an introduction of {body.Length} bytes";
            return false;
        }

        ImmutableArray<MemberMet>.Builder known = ImmutableArray.CreateBuilder<MemberMet>(count);
        for (int i = 0; i < count; i++)
        {
            known.Add(MemberMetBytes.Read(body[(Head + (MemberMetBytes.Size * i))..]));
        }

        byte flags = body[8];
        ulong context = BinaryPrimitives.ReadUInt64LittleEndian(body);
        Introduction plain = new(header.Term, context, (flags & FlagAsks) != 0, known.MoveToImmutable());
        message = (flags & FlagMembership) == 0 ? plain : WithHistory(plain, flags, body[(Head + (MemberMetBytes.Size * count))..]);
        error = message is null ? "an introduction with an unreadable membership" : null;
        return message is not null;
    }

    /// <summary>All that follows the incarnations. The caller fills in the identity, which comes first.</summary>
    private static byte[] EncodeHistory(Introduction message) => message switch
    {
        { Membership: { } list, DefersFounding: true } =>
        [
            .. FoundingBytes.WithLength(StreamMembership.Empty, sizeof(uint)),
            .. FoundingBytes.WithLength(list, 0),
            .. Encode(message.File),
        ],
        { Membership: { } current } => [.. FoundingBytes.WithLength(current, sizeof(uint)), .. FoundingBytes.Encode(message.Founding)],
        _ => [],
    };

    private static byte[] Encode(FoundingFile? file)
    {
        if (file is null)
        {
            return [];
        }

        byte[] bytes = new byte[FileSize];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, file.Fingerprint);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), file.Version);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(12), file.Rows);
        return bytes;
    }

    private static Introduction? WithHistory(Introduction plain, byte flags, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> rest = bytes[Math.Min(sizeof(uint), bytes.Length)..];
        Founding? founding = null;
        if (!FoundingBytes.TryReadMembership(ref rest, out StreamMembership? membership)
            || ((flags & FlagFounding) != 0 && (rest.IsEmpty || !FoundingBytes.TryRead(rest, out founding))))
        {
            return null;
        }

        StreamIdentity identity = new(BinaryPrimitives.ReadUInt32LittleEndian(bytes));
        bool vetoes = (flags & FlagVeto) != 0;
        Introduction read = plain with { Membership = membership, Founding = founding, LogIdentity = identity, VetoesFounding = vetoes };
        return founding is null && (flags & FlagCompares) != 0 ? WithImport(read with { ComparesFiles = true }, flags, rest) : read;
    }

    private static Introduction? WithImport(Introduction read, byte flags, ReadOnlySpan<byte> bytes)
    {
        if ((flags & FlagImports) == 0)
        {
            return read;
        }

        bool hasFile = (flags & FlagFile) != 0;
        if (!FoundingBytes.TryReadMembership(ref bytes, out StreamMembership? list) || (hasFile && bytes.Length < FileSize))
        {
            return null;
        }

        FoundingFile? file = !hasFile ? null : new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[12..]));
        return read with { Membership = list, DefersFounding = true, File = file };
    }
}
