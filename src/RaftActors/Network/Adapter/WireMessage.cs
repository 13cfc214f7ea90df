using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>A message of Akka.Remote that is still serialized.</summary>
internal readonly ref struct WireMessage(int serializer, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> bytes)
{
    private const int AkkaByteArrays = 4;
    private const int AkkaSelections = 6;
    private const int AkkaMiscellaneous = 16;
    private const int AkkaPrimitives = 17;
    private const int Administration = 4720;
    private const int ChildName = 2;

    public int Serializer { get; } = serializer;

    public ReadOnlySpan<byte> Manifest { get; } = manifest;

    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public bool IsPeerFrame => Serializer == PeerFrameSerializer.Id;

    public bool IsOfClients => Serializer == ClientMessageSerializer.Id;

    public bool IsOfOperators => Serializer == Administration;

    public bool IsSelection => Serializer == AkkaSelections;

    /// <summary>An <c>Identify</c> whose ID is null, a string or a number. Any other ID would run a deserializer of its own.</summary>
    public bool IsPlainIdentify =>
        Serializer == AkkaMiscellaneous
        && Manifest.SequenceEqual("ID"u8)
        && (Bytes.IsEmpty || Read(ProtoReader.BytesOf(Bytes, ProtoTags.IdentifyId)).Serializer == AkkaPrimitives);

    public bool IsActorIdentity => Serializer == AkkaMiscellaneous && Manifest.SequenceEqual("AID"u8);

    /// <summary>The message inside an actor selection; otherwise this one.</summary>
    public WireMessage Content =>
        IsSelection ? Read(ProtoReader.BytesOf(Bytes, ProtoTags.SelectionMessage, ProtoTags.SelectionElement)) : this;

    public static WireMessage Of(PeerFrame frame) => new(PeerFrameSerializer.Id, "F1"u8, frame.Bytes.Span);

    /// <summary>For Akka's own serializer, even if the application has bound byte arrays to another one.</summary>
    public static WireMessage OfBytes(ReadOnlySpan<byte> bytes) => new(AkkaByteArrays, [], bytes);

    public static WireMessage Read(ReadOnlySpan<byte> message) => new(
        ProtoReader.NumberOf(message, ProtoTags.MessageSerializer),
        ProtoReader.BytesOf(message, ProtoTags.MessageManifest),
        ProtoReader.BytesOf(message, ProtoTags.MessageBytes));

    /// <summary>Whether it is a selection of <c>user/raft</c> or of one child of it, without wildcards or <c>..</c>.</summary>
    public bool SelectsRaft() => Selects(isService: false);

    /// <summary>Whether it is a selection of <c>system/raft-*</c> or of one child of it, likewise.</summary>
    public bool SelectsRaftService() => Selects(isService: true);

    private bool Selects(bool isService)
    {
        int depth = 0;
        ProtoReader reader = new(IsSelection ? Bytes : default);
        while (reader.MoveNext(ProtoTags.SelectionElement))
        {
            if (reader.Tag != ProtoTags.SelectionElement)
            {
                continue;
            }

            ReadOnlySpan<byte> name = ProtoReader.BytesOf(reader.Bytes, ProtoTags.ElementName);
            bool matches = depth++ switch
            {
                0 => name.SequenceEqual(isService ? "system"u8 : "user"u8),
                1 => isService ? name.StartsWith("raft-"u8) : name.SequenceEqual("raft"u8),
                _ => !name.StartsWith(".."u8),
            };
            if (!matches || ProtoReader.NumberOf(reader.Bytes, ProtoTags.ElementType) != ChildName)
            {
                return false;
            }
        }

        return depth is 2 or 3;
    }
}
