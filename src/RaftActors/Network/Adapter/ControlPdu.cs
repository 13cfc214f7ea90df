using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using Google.Protobuf;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>The PDUs with which Akka.Remote opens, keeps and closes an association.</summary>
internal static class ControlPdu
{
    public const int Associate = 1;
    public const int Disassociate = 2;
    public const int Quarantined = 5;

    private const byte HeartbeatCommand = 3;

    public static ByteString Heartbeat { get; } = ByteString.CopyFrom(ProtoTags.PduControl, 2, ProtoTags.ControlCommand, HeartbeatCommand);

    /// <summary>Tells the peer that it is quarantined.</summary>
    public static ByteString Refusal { get; } = ByteString.CopyFrom(ProtoTags.PduControl, 2, ProtoTags.ControlCommand, Quarantined);

    /// <summary>0 for a PDU that is not a control PDU.</summary>
    public static int CommandOf(ReadOnlySpan<byte> pdu) =>
        ProtoReader.NumberOf(ProtoReader.BytesOf(pdu, ProtoTags.PduControl), ProtoTags.ControlCommand);

    /// <summary>The address that the peer announces, and the ID of its process.</summary>
    public static (Endpoint Origin, long Uid) ReadHandshake(ReadOnlySpan<byte> pdu)
    {
        ReadOnlySpan<byte> handshake = ProtoReader.BytesOf(ProtoReader.BytesOf(pdu, ProtoTags.PduControl), ProtoTags.ControlHandshake);
        ReadOnlySpan<byte> origin = ProtoReader.BytesOf(handshake, ProtoTags.HandshakeOrigin);
        Address address = new(
            "tcp",
            Encoding.UTF8.GetString(ProtoReader.BytesOf(origin, ProtoTags.AddressSystem)),
            Encoding.UTF8.GetString(ProtoReader.BytesOf(origin, ProtoTags.AddressHost)),
            ProtoReader.NumberOf(origin, ProtoTags.AddressPort));
        _ = BinaryPrimitives.TryReadInt64LittleEndian(ProtoReader.BytesOf(handshake, ProtoTags.HandshakeUid), out long uid);
        return (Endpoint.Of(address), uid);
    }

    /// <summary>The same handshake from another process.</summary>
    public static ByteString WithUid(ReadOnlySpan<byte> pdu, long uid)
    {
        byte[] copy = pdu.ToArray();
        ReadOnlySpan<byte> handshake = ProtoReader.BytesOf(ProtoReader.BytesOf(pdu, ProtoTags.PduControl), ProtoTags.ControlHandshake);
        if (pdu.Overlaps(ProtoReader.BytesOf(handshake, ProtoTags.HandshakeUid), out int offset))
        {
            BinaryPrimitives.WriteInt64LittleEndian(copy.AsSpan(offset), uid);
        }

        return UnsafeByteOperations.UnsafeWrap(copy);
    }
}
