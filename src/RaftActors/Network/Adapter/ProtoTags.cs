namespace RaftActors.Internal.Network.Adapter;

/// <summary>The tags (field number times 8, plus wire type) in Akka.Remote's WireFormats.proto and ContainerFormats.proto.</summary>
internal static class ProtoTags
{
    public const int PduPayload = 0x0A;
    public const int PduControl = 0x12;

    public const int ControlCommand = 0x08;
    public const int ControlHandshake = 0x12;

    public const int HandshakeOrigin = 0x0A;
    public const int HandshakeUid = 0x11;

    public const int AddressSystem = 0x0A;
    public const int AddressHost = 0x12;
    public const int AddressPort = 0x18;

    public const int ContainerAck = 0x0A;
    public const int ContainerEnvelope = 0x12;

    public const int AckCumulative = 0x09;

    public const int EnvelopeRecipient = 0x0A;
    public const int EnvelopeMessage = 0x12;
    public const int EnvelopeSender = 0x22;
    public const int EnvelopeSequence = 0x29;

    public const int ActorRefPath = 0x0A;

    public const int MessageBytes = 0x0A;
    public const int MessageSerializer = 0x10;
    public const int MessageManifest = 0x1A;

    public const int SelectionMessage = 0x0A;
    public const int SelectionElement = 0x12;

    public const int ElementType = 0x08;
    public const int ElementName = 0x12;

    public const int IdentifyId = 0x0A;
}
