using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// A message in an envelope of Akka.Remote, still serialized. The adapter classifies it by its serializer id and manifest, without running
/// a deserializer.
/// </summary>
internal readonly ref struct WireMessage(int serializer, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> bytes)
{
    /// <summary>The id of Akka's serializer for byte arrays.</summary>
    private const int AkkaByteArrays = 4;

    /// <summary>The id of Akka's serializer for messages that are sent to an actor selection.</summary>
    private const int AkkaSelections = 6;

    /// <summary>The id of Akka's serializer for its own small messages, such as <c>Identify</c> and <c>ActorIdentity</c>.</summary>
    private const int AkkaMiscellaneous = 16;

    /// <summary>The id of Akka's serializer for strings and numbers.</summary>
    private const int AkkaPrimitives = 17;

    /// <summary>The id of RaftActors' serializer for operators' requests and their answers.</summary>
    private const int Administration = 4720;

    /// <summary>The type number of an element of a serialized actor selection that names one child, without a wildcard.</summary>
    private const int ChildName = 2;

    /// <summary>The id of the Akka serializer that has written the message.</summary>
    public int Serializer { get; } = serializer;

    /// <summary>The serializer's manifest of the message in UTF-8; empty if it has none.</summary>
    public ReadOnlySpan<byte> Manifest { get; } = manifest;

    /// <summary>The serialized message, as a view into the buffer that holds it.</summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>True if the message is a <see cref="PeerFrame"/>, which members send each other.</summary>
    public bool IsPeerFrame => Serializer == PeerFrameSerializer.Id;

    /// <summary>True if the message is a client's request to a stream, or an answer to one.</summary>
    public bool IsOfClients => Serializer == ClientMessageSerializer.Id;

    /// <summary>True if the message is an operator's request, or an answer to one.</summary>
    public bool IsOfOperators => Serializer == Administration;

    /// <summary>True if the message was sent to an actor selection, and so wraps the real one; see <see cref="Content"/>.</summary>
    public bool IsSelection => Serializer == AkkaSelections;

    /// <summary>
    /// True if the message is Akka's <c>Identify</c> with an ID that is null, a string or a number. Any other ID would run a deserializer
    /// of its own.
    /// </summary>
    public bool IsPlainIdentify =>
        Serializer == AkkaMiscellaneous
        && Manifest.SequenceEqual("ID"u8)
        && (Bytes.IsEmpty || Read(ProtoReader.BytesOf(Bytes, ProtoTags.IdentifyId)).Serializer == AkkaPrimitives);

    /// <summary>True if the message is Akka's <c>ActorIdentity</c>, the answer to an <c>Identify</c>.</summary>
    public bool IsActorIdentity => Serializer == AkkaMiscellaneous && Manifest.SequenceEqual("AID"u8);

    /// <summary>The message that the recipient gets: the wrapped one if this is an actor selection, and otherwise this one.</summary>
    public WireMessage Content =>
        IsSelection ? Read(ProtoReader.BytesOf(Bytes, ProtoTags.SelectionMessage, ProtoTags.SelectionElement)) : this;

    /// <summary>Describes a peer frame as <see cref="PeerFrameSerializer"/> would serialize it, without a copy.</summary>
    public static WireMessage Of(PeerFrame frame) => new(PeerFrameSerializer.Id, "F1"u8, frame.Bytes.Span);

    /// <summary>
    /// Describes a byte array as a message for Akka's own serializer, even if the application has bound byte arrays to another one.
    /// </summary>
    public static WireMessage OfBytes(ReadOnlySpan<byte> bytes) => new(AkkaByteArrays, [], bytes);

    /// <summary>Parses the serializer id, manifest and bytes from the Protobuf form of a message in Akka.Remote, without a copy.</summary>
    public static WireMessage Read(ReadOnlySpan<byte> message) => new(
        ProtoReader.NumberOf(message, ProtoTags.MessageSerializer),
        ProtoReader.BytesOf(message, ProtoTags.MessageManifest),
        ProtoReader.BytesOf(message, ProtoTags.MessageBytes));

    /// <summary>
    /// Returns whether the message is sent to an actor selection of <c>user/raft</c> or of one child of it, without wildcards or <c>..</c>.
    /// </summary>
    public bool SelectsRaft() => Selects(isService: false);

    /// <summary>
    /// Returns whether the message is sent to an actor selection of one of RaftActors' system actors, whose names begin with <c>raft-</c>,
    /// or of one child of it, without wildcards or <c>..</c>.
    /// </summary>
    public bool SelectsRaftService() => Selects(isService: true);

    /// <summary>
    /// Returns whether the message's actor selection names exactly one of RaftActors' top actors, or one child of it. That actor is
    /// <c>system/raft-*</c> if <paramref name="isService"/> is true, and otherwise <c>user/raft</c>.
    /// </summary>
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
            bool matches = depth switch
            {
                0 => name.SequenceEqual(isService ? "system"u8 : "user"u8),
                1 => isService ? name.StartsWith("raft-"u8) : name.SequenceEqual("raft"u8),
                _ => !name.StartsWith(".."u8),
            };
            depth++;
            if (!matches || ProtoReader.NumberOf(reader.Bytes, ProtoTags.ElementType) != ChildName)
            {
                return false;
            }
        }

        return depth is 2 or 3;
    }
}
