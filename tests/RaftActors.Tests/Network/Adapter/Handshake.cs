using System.Text;
using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>What Akka.Remote sends first on a connection.</summary>
internal static class Handshake
{
    public static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    /// <summary>The handshake with its length in front, as it is written to a socket.</summary>
    public static byte[] FrameOf(ActorSystem system)
    {
        byte[] pdu = PduOf(system);
        return [.. BitConverter.GetBytes(pdu.Length), .. pdu];
    }

    public static byte[] PduOf(ActorSystem system)
    {
        Address address = AddressOf(system);
        byte[] port = new Google.Protobuf.WellKnownTypes.Int32Value { Value = address.Port!.Value }.ToByteArray()[1..];
        byte[] origin = [.. Text(0x0A, address.System), .. Text(0x12, address.Host!), 0x18, .. port, .. Text(0x22, "tcp")];
        byte[] info = [.. Field(0x0A, origin), 0x11, .. BitConverter.GetBytes((long)AddressUidExtension.Uid(system))];
        return Field(0x12, [0x08, 1, .. Field(0x12, info)]);

        static byte[] Text(byte tag, string text) => Field(tag, Encoding.UTF8.GetBytes(text));
        static byte[] Field(byte tag, byte[] content) => [tag, (byte)content.Length, .. content];
    }
}
