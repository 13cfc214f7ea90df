using System.Buffers.Binary;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>One member's part of a node heartbeat: in this term it leads the other member, or follows it.</summary>
internal readonly record struct AliveMember(StreamId Stream, NodeId From, NodeId To, StreamIdentity Identity, Term Term);

/// <summary>One frame of a node heartbeat.</summary>
/// <param name="Members">Those that it speaks for.</param>
/// <param name="AreActive">They are not quiesced.</param>
/// <param name="Interval">How often its sender needs one. Null unless it speaks for active members too.</param>
internal sealed record NodeHeartbeat(IReadOnlyList<AliveMember> Members, bool AreActive, TimeSpan? Interval);

/// <summary>
/// The body of a node heartbeat, little-endian: for each stream 4, member 4, its peer 4, identity of the stream 4, term 8. The header names
/// the first of them. Its field accepted is <see cref="NodeHeartbeat.AreActive"/>, and its index is
/// <see cref="NodeHeartbeat.Interval"/> in milliseconds, or 0.
/// </summary>
internal static class HeartbeatBody
{
    private const int Size = 24;

    /// <summary>Whether it claims to be one.</summary>
    public static bool IsHeartbeat(ReadOnlySpan<byte> frame) => frame is [_, (byte)PeerFrameType.Quiescent, ..];

    /// <summary>As many frames as are needed; none for nobody.</summary>
    public static IEnumerable<PeerFrame> Encode(NodeHeartbeat heartbeat, int maxFrameBytes)
    {
        int most = Math.Max(1, (maxFrameBytes - PeerFrameHeader.MaxSize) / Size);
        for (int at = 0; at < heartbeat.Members.Count; at += most)
        {
            yield return Encode(heartbeat, at, Math.Min(most, heartbeat.Members.Count - at));
        }
    }

    /// <summary>Null for a frame that is damaged or impossible.</summary>
    public static NodeHeartbeat? Decode(PeerFrame frame)
    {
        if (!PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _)
            || body.Length % Size != 0)
        {
            return null;
        }

        AliveMember[] read = new AliveMember[body.Length / Size];
        for (int i = 0; i < read.Length; i++)
        {
            ReadOnlySpan<byte> at = body.Span.Slice(i * Size, Size);
            read[i] = new AliveMember(
                new StreamId(BinaryPrimitives.ReadUInt32LittleEndian(at)),
                new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(at[4..])),
                new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(at[8..])),
                new StreamIdentity(BinaryPrimitives.ReadUInt32LittleEndian(at[12..])),
                new Term(BinaryPrimitives.ReadInt64LittleEndian(at[16..])));
        }

        TimeSpan? interval = header.Index.Value > 0 ? TimeSpan.FromMilliseconds(Math.Min(header.Index.Value, int.MaxValue)) : null;
        return new NodeHeartbeat(read, header.Accepted, interval);
    }

    private static PeerFrame Encode(NodeHeartbeat heartbeat, int first, int count)
    {
        AliveMember named = heartbeat.Members[first];
        LogIndex millis = new(heartbeat.Interval is { } interval ? Math.Max(1, (long)interval.TotalMilliseconds) : 0);
        PeerFrameHeader header = new(PeerFrameType.Quiescent, named.From, named.To, named.Term, millis, heartbeat.AreActive, named.Stream);
        byte[] frame = header.Allocate(count * Size);
        for (int i = 0; i < count; i++)
        {
            Span<byte> at = frame.AsSpan(header.Length + (i * Size), Size);
            AliveMember member = heartbeat.Members[first + i];
            BinaryPrimitives.WriteUInt32LittleEndian(at, member.Stream.Value);
            BinaryPrimitives.WriteUInt32LittleEndian(at[4..], member.From.Value);
            BinaryPrimitives.WriteUInt32LittleEndian(at[8..], member.To.Value);
            BinaryPrimitives.WriteUInt32LittleEndian(at[12..], member.Identity.Value);
            BinaryPrimitives.WriteInt64LittleEndian(at[16..], member.Term.Value);
        }

        return PeerFrameHeader.Seal(frame);
    }
}
