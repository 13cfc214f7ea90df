using System.Buffers.Binary;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.Remoting;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Edits of frames on their way.</summary>
internal static class Frames
{
    private const int AtChecksum = 35;

    /// <summary>Hashing takes no virtual time, so its cost is written into the report, before the last five numbers.</summary>
    public static PeerFrame WithHashCost(PeerFrame frame, TimeSpan cost) =>
        (PeerFrameType)frame.Bytes.Span[1] == PeerFrameType.Replica && frame.Bytes.Span[PeerFrameHeader.Size] == 6
            ? WithEnd(frame, [.. BitConverter.GetBytes(cost.Ticks), .. frame.Bytes.Span[^(6 * sizeof(long))..]])
            : frame;

    public static bool AsksForStateBlock(PeerFrame frame) => (PeerFrameType)frame.Bytes.Span[1] == PeerFrameType.Replica
        && ReplicaBody.TryDecode(frame.Bytes[PeerFrameHeader.Size..], out ReplicaMessage? message) && message is StateBlockWanted;

    private static PeerFrame WithEnd(PeerFrame frame, byte[] end)
    {
        byte[] bytes = [.. frame.Bytes.Span[..^end.Length], .. end];
        Array.Clear(bytes, AtChecksum, sizeof(uint));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(AtChecksum), Crc32C.Compute(bytes));
        return new PeerFrame(bytes);
    }
}
