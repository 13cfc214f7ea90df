using System.Buffers.Binary;
using Google.Protobuf;
using RaftActors.Transport.Tls;

namespace RaftActors.Transport.Connections;

/// <summary>A peer has announced a frame whose length is negative or above <c>maximum-frame-size</c>.</summary>
internal sealed class FrameSizeException(long length, int maximum)
    : Exception($"it announced a message of {length} bytes; maximum-frame-size is {maximum}");

/// <summary>
/// Splits the bytes that a connection receives into frames: a length of four bytes, then the message. Small messages are copied out of a
/// shared buffer. The rest of a large one is received directly into its own array. One thread at a time.
/// </summary>
internal sealed class FrameReader(int maximumFrameSize, bool bigEndian, Action<ByteString> receive)
{
    /// <summary>The bytes of the length that precedes each message on the wire.</summary>
    public const int PrefixSize = 4;

    /// <summary>The size in bytes of the receive buffer. A frame that runs past its end gets an array of its own.</summary>
    private const int BufferSize = 64 * 1024;

    /// <summary>
    /// The receive buffer. The bytes from <see cref="_start"/> up to <see cref="_end"/> are received, and not delivered yet.
    /// </summary>
    private readonly byte[] _buffer = new byte[BufferSize];

    /// <summary>The offset in <see cref="_buffer"/> of the length prefix of the first frame that has not been delivered.</summary>
    private int _start;

    /// <summary>The offset in <see cref="_buffer"/> after the last received byte.</summary>
    private int _end;

    /// <summary>True once the connection's first length prefix has been read. Only that one is checked for being a TLS handshake.</summary>
    private bool _hasReadPrefix;

    /// <summary>
    /// The array of a message that did not fit into the rest of the buffer, while its remainder is received; otherwise null.
    /// </summary>
    private byte[]? _large;

    /// <summary>How many bytes of the large message that is being received into <see cref="_large"/> have arrived so far.</summary>
    private int _largeFilled;

    /// <summary>The memory into which the caller receives the next bytes, before it calls <see cref="Add"/>. It is never empty.</summary>
    public Memory<byte> Free => _large is null ? _buffer.AsMemory(_end) : _large.AsMemory(_largeFilled);

    /// <summary>
    /// Accounts for bytes that the caller has received into <see cref="Free"/>, and delivers each frame that they complete.
    /// </summary>
    /// <exception cref="FrameSizeException">The bytes announce a frame that is too large.</exception>
    public void Add(int received)
    {
        if (_large is null)
        {
            _end += received;
            DeliverCompleteFrames();
            return;
        }

        _largeFilled += received;
        if (_largeFilled == _large.Length)
        {
            byte[] complete = _large;
            _large = null;
            receive(UnsafeByteOperations.UnsafeWrap(complete));
        }
    }

    /// <summary>
    /// Delivers a copy of each complete, non-empty frame in the buffer, and makes sure that there is space for the next bytes.
    /// </summary>
    private void DeliverCompleteFrames()
    {
        while (_end - _start >= PrefixSize)
        {
            int length = ReadLength(_buffer.AsSpan(_start));
            int body = _start + PrefixSize;
            if (length > _end - body)
            {
                BeginLargeIfBufferIsFull(length);
                return;
            }

            _start = body + length;
            if (length > 0)
            {
                receive(ByteString.CopyFrom(_buffer, body, length));
            }
        }

        if (_start == _end)
        {
            _start = 0;
            _end = 0;
        }
        else if (_end == BufferSize)
        {
            // The buffer ends with an incomplete length prefix, at most three bytes, which moves to the front.
            _buffer.AsSpan(_start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }
    }

    /// <summary>
    /// Decodes a frame's length prefix. Throws if the length is out of range, or if the connection begins with a TLS handshake although
    /// this side has no TLS.
    /// </summary>
    private int ReadLength(ReadOnlySpan<byte> prefix)
    {
        // A ClientHello can look like a valid length. Akka.Remote's first frame is never that long.
        if (!_hasReadPrefix && prefix is [TlsHandshake.HandshakeRecord, 3, 1 or 3, ..])
        {
            throw new InvalidDataException("it uses TLS, and this side has neither Raft:Secret nor certificates (enable-ssl is off)");
        }

        _hasReadPrefix = true;
        int length = bigEndian ? BinaryPrimitives.ReadInt32BigEndian(prefix) : BinaryPrimitives.ReadInt32LittleEndian(prefix);
        return length >= 0 && length <= maximumFrameSize ? length : throw new FrameSizeException(length, maximumFrameSize);
    }

    /// <summary>
    /// Moves an incomplete frame to an array of its full <paramref name="length"/>, but only once the buffer is full. So a peer cannot make
    /// this node allocate much memory by merely announcing a large frame.
    /// </summary>
    private void BeginLargeIfBufferIsFull(int length)
    {
        if (_end < BufferSize)
        {
            return;
        }

        _large = GC.AllocateUninitializedArray<byte>(length);
        ReadOnlySpan<byte> received = _buffer.AsSpan(_start + PrefixSize);
        received.CopyTo(_large);
        _largeFilled = received.Length;
        _start = 0;
        _end = 0;
    }
}
