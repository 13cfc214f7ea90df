namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Reads the fields of a Protobuf message in place. Akka.Remote's generated classes cannot be used, because they are internal, and copy.
/// </summary>
internal ref struct ProtoReader(ReadOnlySpan<byte> message)
{
    /// <summary>The bytes of the message after the current field.</summary>
    private ReadOnlySpan<byte> _rest = message;

    /// <summary>
    /// The current field's Protobuf tag: its field number, and its wire type in the low three bits. 0 before the first field.
    /// </summary>
    public int Tag { get; private set; }

    /// <summary>The value of the current field if it is a varint; otherwise 0.</summary>
    public ulong Number { get; private set; }

    /// <summary>The content of the current field if it is length-delimited or of a fixed size; empty for a varint.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    /// <summary>
    /// Moves to the next field, and returns false at the end of the message. Fields must be in ascending order, as every generated writer
    /// emits them: Akka's parser merges a field that occurs twice, and would then deliver a different message from the one that was
    /// authorized.
    /// </summary>
    /// <param name="repeatedTag">The one tag that may occur several times.</param>
    /// <exception cref="InvalidDataException">The message is malformed.</exception>
    public bool MoveNext(int repeatedTag = 0)
    {
        if (_rest.IsEmpty)
        {
            return false;
        }

        ulong tag = ReadVarint();
        bool isOutOfOrder = (int)tag <= Tag && (int)tag != repeatedTag;
        if (tag is 0 or > int.MaxValue || isOutOfOrder)
        {
            throw Malformed();
        }

        Tag = (int)tag;
        Number = (Tag & 7) == 0 ? ReadVarint() : 0;
        ulong length = (Tag & 7) switch
        {
            0 => 0,
            1 => sizeof(long),
            2 => ReadVarint(),
            5 => sizeof(int),
            _ => throw Malformed(),
        };
        Bytes = length <= (ulong)_rest.Length ? _rest[..(int)length] : throw Malformed();
        _rest = _rest[Bytes.Length..];
        return true;
    }

    /// <summary>
    /// Returns the content of a message's length-delimited or fixed-size field; empty if it is absent. It reads the whole message, so that
    /// a malformed one always throws.
    /// </summary>
    public static ReadOnlySpan<byte> BytesOf(ReadOnlySpan<byte> message, int tag, int repeatedTag = 0)
    {
        ReadOnlySpan<byte> found = default;
        ProtoReader reader = new(message);
        while (reader.MoveNext(repeatedTag))
        {
            found = reader.Tag == tag ? reader.Bytes : found;
        }

        return found;
    }

    /// <summary>
    /// Returns the value of a message's 32-bit varint field; 0 if it is absent. It reads the whole message, so that a malformed one always
    /// throws.
    /// </summary>
    public static int NumberOf(ReadOnlySpan<byte> message, int tag)
    {
        ulong found = 0;
        ProtoReader reader = new(message);
        while (reader.MoveNext())
        {
            found = reader.Tag == tag ? reader.Number : found;
        }

        return unchecked((int)found);
    }

    /// <summary>
    /// Creates the exception for bytes that are not valid Protobuf. Its text becomes the logged reason for closing the connection.
    /// </summary>
    private static InvalidDataException Malformed() => new("it sent a malformed Akka.Remote message");

    /// <summary>Consumes one Protobuf varint, seven bits from each byte, and throws if it is cut off or longer than ten bytes.</summary>
    private ulong ReadVarint()
    {
        ulong value = 0;
        for (int i = 0; i < _rest.Length && i < 10; i++)
        {
            value |= (ulong)(_rest[i] & 0x7F) << (7 * i);
            if (_rest[i] < 0x80)
            {
                _rest = _rest[(i + 1)..];
                return value;
            }
        }

        throw Malformed();
    }
}
