using System.Text;
using Akka.Actor;
using Google.Protobuf;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>Akka.Remote's envelope around one message, read and written byte for byte as Akka.Remote does.</summary>
internal readonly ref struct WireEnvelope
{
    /// <summary>An actor path in UTF-8; the root path for an actor selection.</summary>
    public ReadOnlySpan<byte> Recipient { get; init; }

    /// <summary>An actor path in UTF-8; empty for no sender.</summary>
    public ReadOnlySpan<byte> Sender { get; init; }

    public WireMessage Message { get; init; }

    /// <summary>An acknowledgement of system messages that travels along; usually empty.</summary>
    public ReadOnlySpan<byte> Ack { get; init; }

    /// <summary>An acknowledgement of message 0 is present, yet has no bytes.</summary>
    public bool HasAck { get; init; }

    /// <summary>It has a sequence number, as death watch and remote deployment use.</summary>
    public bool IsSystemMessage { get; init; }

    private static ReadOnlySpan<byte> NoSequence => [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF];

    /// <summary>False for a PDU without a message: a control PDU or a bare acknowledgement.</summary>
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

    /// <summary>The PDU that acknowledges the system message in this one, and all before it.</summary>
    public static ByteString AckOf(ReadOnlySpan<byte> pdu)
    {
        byte[] ack = [ProtoTags.PduPayload, 11, ProtoTags.ContainerAck, 9, ProtoTags.AckCumulative, 0, 0, 0, 0, 0, 0, 0, 0];
        ReadOnlySpan<byte> fields = ProtoReader.BytesOf(ProtoReader.BytesOf(pdu, ProtoTags.PduPayload), ProtoTags.ContainerEnvelope);
        ProtoReader.BytesOf(fields, ProtoTags.EnvelopeSequence).CopyTo(ack.AsSpan(^sizeof(long)));
        return UnsafeByteOperations.UnsafeWrap(ack);
    }

    /// <summary>
    /// Gives a request of a client or an operator the node's own host and port. Akka.Remote drops what is addressed to a forwarded port
    /// or to another name of the host. The system name stays, so that a request for another cluster is still dropped.
    /// </summary>
    /// <param name="node">What the node calls itself.</param>
    /// <param name="isForAnySystem">The request was sent to <see cref="Endpoint.AnySystem"/>, so it gets the node's name too.</param>
    /// <returns>Null if there is nothing to change.</returns>
    public ByteString? Readdress(Endpoint node, bool isForAnySystem = false)
    {
        if (IsSystemMessage || !Message.SelectsRaft() || Message.Content.IsPeerFrame
            || (!isForAnySystem && Recipient.EndsWith(node.RootSuffix())))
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

    /// <summary>The PDU of an ordinary message, with a single copy of its bytes.</summary>
    public ByteString ToPdu() => UnsafeByteOperations.UnsafeWrap(Write(Message.Bytes, out _));

    /// <summary>What stands before and after the message's bytes in that PDU.</summary>
    public (ReadOnlyMemory<byte> Before, ReadOnlyMemory<byte> After) AroundMessage()
    {
        byte[] around = Write([], out int at);
        return (around.AsMemory(0, at), around.AsMemory(at));
    }

    /// <param name="content">The message's bytes, or nothing to leave them out.</param>
    /// <param name="contentAt">Where they begin.</param>
    private byte[] Write(ReadOnlySpan<byte> content, out int contentAt)
    {
        int message = Size(Message.Bytes.Length) + 1 + CodedOutputStream.ComputeInt32Size(Message.Serializer)
            + (Message.Manifest.IsEmpty ? 0 : Size(Message.Manifest.Length));
        int envelope = Size(Size(Recipient.Length)) + Size(message) + (Sender.IsEmpty ? 0 : Size(Size(Sender.Length)))
            + 1 + NoSequence.Length;
        int container = (HasAck ? Size(Ack.Length) : 0) + Size(envelope);
        byte[] pdu = GC.AllocateUninitializedArray<byte>(Size(container) - Message.Bytes.Length + content.Length);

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

    private static int Size(int length) => 1 + CodedOutputStream.ComputeLengthSize(length) + length;

    private static Span<byte> PutPath(Span<byte> into, byte tag, ReadOnlySpan<byte> path) =>
        Put(Put(into, tag, Size(path.Length)), ProtoTags.ActorRefPath, path);

    private static Span<byte> Put(Span<byte> into, byte tag, ReadOnlySpan<byte> bytes)
    {
        Span<byte> rest = Put(into, tag, bytes.Length);
        bytes.CopyTo(rest);
        return rest[bytes.Length..];
    }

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
