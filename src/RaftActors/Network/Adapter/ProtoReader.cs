namespace RaftActors.Internal.Network.Adapter;

/// <summary>Walks the fields of a Protocol Buffers message in place. Akka.Remote's generated classes are internal, and copy.</summary>
internal ref struct ProtoReader(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> _rest = message;

    /// <summary>Field number and wire type of the current field.</summary>
    public int Tag { get; private set; }

    /// <summary>The value of a varint field.</summary>
    public ulong Number { get; private set; }

    /// <summary>The content of any other field.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    /// <summary>
    /// Moves to the next field. Fields must be in ascending order, as every generated writer emits them: Akka's parser merges a field
    /// that occurs twice, and would then deliver a different message from the one that was authorized.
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
        if (tag is 0 or > int.MaxValue || ((int)tag <= Tag && (int)tag != repeatedTag))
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

    /// <summary>The content of a length-delimited or fixed-size field; empty if it is absent.</summary>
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

    /// <summary>The value of a 32-bit varint field; 0 if it is absent.</summary>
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

    private static InvalidDataException Malformed() => new("it sent a malformed Akka.Remote message");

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
