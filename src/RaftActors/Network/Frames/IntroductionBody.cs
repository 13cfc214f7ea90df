using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The body of an introduction, little-endian, extend-only: context 8, flags 1 (1 asks), reserved 1, number of members 2, and for each id 4, the entry that took it in (term 8, index 8), incarnation 8.
/// With flag 2 there follow the identity in the sender's log 4, the length of its membership 4 and that membership; with flag 4 then its
/// founding record (<see cref="FoundingBytes"/>). Older releases skip both. Flag 8 is a veto of the founding.
/// </summary>
internal static class IntroductionBody
{
    private const int Head = 12;
    private const byte FlagAsks = 1;
    private const byte FlagMembership = 2;
    private const byte FlagFounding = 4;
    private const byte FlagVeto = 8;

    public static PeerFrame Encode(Introduction message, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.Introduction, from, to, message.Term, LogIndex.Zero, false, stream, identity);
        byte[] history = message.Membership is { } membership
            ? [.. FoundingBytes.WithLength(membership, sizeof(uint)), .. FoundingBytes.Encode(message.Founding)]
            : [];
        byte[] frame = header.Allocate(Head + (MemberMetBytes.Size * message.Known.Length) + history.Length);
        Span<byte> body = frame.AsSpan(header.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(body, message.Context);
        body[8] = message.Asks ? FlagAsks : (byte)0;
        if (history.Length > 0)
        {
            body[8] |= (byte)(FlagMembership | (message.Founding is null ? 0 : FlagFounding));
            body[8] |= message.VetoesFounding ? FlagVeto : (byte)0;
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
        return plain with { Membership = membership, Founding = founding, LogIdentity = identity, VetoesFounding = vetoes };
    }
}
