using System.Text;
using Akka.Actor;
using Google.Protobuf;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Akka.Remote's Protobuf envelope around one message, read and written byte for byte as Akka.Remote does. A PDU (protocol data unit) is
/// what Akka.Remote writes to a connection: such an envelope, an acknowledgement, or a control command.
/// </summary>
internal readonly ref struct WireEnvelope
{
    /// <summary>The path of the receiving actor in UTF-8; the root path for an actor selection.</summary>
    public ReadOnlySpan<byte> Recipient { get; init; }

    /// <summary>The path of the sending actor in UTF-8; empty for no sender.</summary>
    public ReadOnlySpan<byte> Sender { get; init; }

    /// <summary>The message in the envelope, still serialized, with its serializer id and manifest.</summary>
    public WireMessage Message { get; init; }

    /// <summary>The encoded acknowledgement of system messages that travels with this message; usually empty.</summary>
    public ReadOnlySpan<byte> Ack { get; init; }

    /// <summary>
    /// True if an acknowledgement travels with this message. <see cref="Ack"/> cannot tell, because that of message 0 has no bytes.
    /// </summary>
    public bool HasAck { get; init; }

    /// <summary>
    /// True if the envelope has a sequence number, which Akka.Remote gives to system messages such as those of death watch and remote
    /// deployment.
    /// </summary>
    public bool IsSystemMessage { get; init; }

    /// <summary>The value of the envelope's sequence number field in an ordinary message, which is not acknowledged.</summary>
    private static ReadOnlySpan<byte> NoSequence => [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF];

    /// <summary>
    /// Parses the envelope in bytes that Akka.Remote sends, without a copy. False if they hold no message, but a control command or a bare
    /// acknowledgement.
    /// </summary>
    /// <exception cref="InvalidDataException">The PDU is malformed.</exception>
    public static bool TryRead(ReadOnlySpan<byte> pdu, out WireEnvelope envelope)
    {
        ReadOnlySpan<byte> container = ProtoReader.BytesOf(pdu, ProtoTags.PduPayload);
        ReadOnlySpan<byte> fields = ProtoReader.BytesOf(container, ProtoTags.ContainerEnvelope);
        envelope = new WireEnvelope
        {
            Recipient = ProtoReader.BytesOf(ProtoReader.BytesOf(fields, ProtoTags.EnvelopeRecipient), ProtoTags.ActorRefPath),
            Sender = ProtoReader.BytesOf(ProtoReader.BytesOf(fields, ProtoTags.EnvelopeSender), ProtoTags.ActorRefPath),
            Message = WireMessage.Read(ProtoReader.BytesOf(fields, ProtoTags.EnvelopeMessage)),
            Ack = ProtoReader.BytesOf(container, ProtoTags.ContainerAck),
            HasAck = container is [ProtoTags.ContainerAck, ..],
            IsSystemMessage = !ProtoReader.BytesOf(fields, ProtoTags.EnvelopeSequence).SequenceEqual(NoSequence),
        };
        return !fields.IsEmpty;
    }

    /// <summary>Builds the PDU that acknowledges the system message in <paramref name="pdu"/>, and all system messages before it.</summary>
    public static ByteString AckOf(ReadOnlySpan<byte> pdu)
    {
        byte[] ack = [ProtoTags.PduPayload, 11, ProtoTags.ContainerAck, 9, ProtoTags.AckCumulative, 0, 0, 0, 0, 0, 0, 0, 0];
        ReadOnlySpan<byte> fields = ProtoReader.BytesOf(ProtoReader.BytesOf(pdu, ProtoTags.PduPayload), ProtoTags.ContainerEnvelope);
        ProtoReader.BytesOf(fields, ProtoTags.EnvelopeSequence).CopyTo(ack.AsSpan(^sizeof(long)));
        return UnsafeByteOperations.UnsafeWrap(ack);
    }

    /// <summary>
    /// Re-encodes a request of a client or an operator with the node's own host and port as its recipient, because Akka.Remote drops what
    /// is addressed to a forwarded port or to another name of the host. The system name stays, so that a request for another cluster is
    /// still dropped.
    /// </summary>
    /// <param name="node">What the node calls itself.</param>
    /// <param name="isForAnySystem">The request was sent to <see cref="Endpoint.AnySystem"/>, so it gets the node's name too.</param>
    /// <returns>Null if there is nothing to change.</returns>
    public ByteString? Readdress(Endpoint node, bool isForAnySystem = false)
    {
        bool isRequest = !IsSystemMessage && Message.SelectsRaft() && !Message.Content.IsPeerFrame;
        if (!isRequest)
        {
            return null;
        }

        bool isAddressedRight = !isForAnySystem && Recipient.EndsWith(node.RootSuffix());
        if (isAddressedRight)
        {
            return null;
        }

        if (!ActorPath.TryParse(Encoding.UTF8.GetString(Recipient), out ActorPath? path) || path.Elements.Count > 0)
        {
            return null;
        }

        Address address = new(path.Address.Protocol, isForAnySystem ? node.System : path.Address.System, node.Host, node.Port);
        return (this with { Recipient = Encoding.UTF8.GetBytes($"{address}/") }).ToPdu();
    }

    /// <summary>
    /// Encodes this envelope as the bytes that Akka.Remote sends for an ordinary message. The message's bytes are copied once.
    /// </summary>
    public ByteString ToPdu() => UnsafeByteOperations.UnsafeWrap(Write(Message.Bytes, out _));

    /// <summary>
    /// Encodes this envelope without its message's bytes, and returns what comes before and after them. A transport that takes several
    /// parts can then send the message without a copy.
    /// </summary>
    public (ReadOnlyMemory<byte> Before, ReadOnlyMemory<byte> After) AroundMessage()
    {
        byte[] around = Write([], out int at);
        return (around.AsMemory(0, at), around.AsMemory(at));
    }

    /// <summary>
    /// Encodes this envelope in Protobuf, as that of an ordinary message. The lengths in it always count the message's bytes.
    /// </summary>
    /// <param name="content">The message's bytes, or an empty span to leave them out.</param>
    /// <param name="contentAt">The offset in the result at which they begin, or belong.</param>
    private byte[] Write(ReadOnlySpan<byte> content, out int contentAt)
    {
        int message = FieldSize(Message.Bytes.Length) + 1 + CodedOutputStream.ComputeInt32Size(Message.Serializer)
            + (Message.Manifest.IsEmpty ? 0 : FieldSize(Message.Manifest.Length));
        int sender = Sender.IsEmpty ? 0 : FieldSize(FieldSize(Sender.Length));
        int envelope = FieldSize(FieldSize(Recipient.Length)) + FieldSize(message) + sender + 1 + NoSequence.Length;
        int container = (HasAck ? FieldSize(Ack.Length) : 0) + FieldSize(envelope);
        byte[] pdu = GC.AllocateUninitializedArray<byte>(FieldSize(container) - Message.Bytes.Length + content.Length);

        Span<byte> rest = Put(pdu, ProtoTags.PduPayload, container);
        rest = HasAck ? Put(rest, ProtoTags.ContainerAck, Ack) : rest;
        rest = Put(rest, ProtoTags.ContainerEnvelope, envelope);
        rest = PutPath(rest, ProtoTags.EnvelopeRecipient, Recipient);
        rest = Put(rest, ProtoTags.EnvelopeMessage, message);
        rest = Put(rest, ProtoTags.MessageBytes, Message.Bytes.Length);
        contentAt = pdu.Length - rest.Length;
        content.CopyTo(rest);
        rest = Put(rest[content.Length..], ProtoTags.MessageSerializer, Message.Serializer);
        rest = Message.Manifest.IsEmpty ? rest : Put(rest, ProtoTags.MessageManifest, Message.Manifest);
        rest = Sender.IsEmpty ? rest : PutPath(rest, ProtoTags.EnvelopeSender, Sender);
        rest[0] = ProtoTags.EnvelopeSequence;
        NoSequence.CopyTo(rest[1..]);
        return pdu;
    }

    /// <summary>
    /// Returns the bytes of a Protobuf field with <paramref name="length"/> bytes of content: its tag, its length, and the content.
    /// </summary>
    private static int FieldSize(int length) => 1 + CodedOutputStream.ComputeLengthSize(length) + length;

    /// <summary>Writes a Protobuf field that holds an actor reference with this path, and returns the rest of the buffer.</summary>
    private static Span<byte> PutPath(Span<byte> into, byte tag, ReadOnlySpan<byte> path) =>
        Put(Put(into, tag, FieldSize(path.Length)), ProtoTags.ActorRefPath, path);

    /// <summary>Writes a Protobuf field with its tag, its length and these bytes, and returns the rest of the buffer.</summary>
    private static Span<byte> Put(Span<byte> into, byte tag, ReadOnlySpan<byte> bytes)
    {
        Span<byte> rest = Put(into, tag, bytes.Length);
        bytes.CopyTo(rest);
        return rest[bytes.Length..];
    }

    /// <summary>
    /// Writes a Protobuf tag and a non-negative varint, which is a value or a field's length, and returns the rest of the buffer.
    /// </summary>
    private static Span<byte> Put(Span<byte> into, byte tag, int number)
    {
        int at = 0;
        into[at++] = tag;
        for (; number >= 0x80; number >>= 7)
        {
            into[at++] = (byte)((number & 0x7F) | 0x80);
        }

        into[at++] = (byte)number;
        return into[at..];
    }
}
