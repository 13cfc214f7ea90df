using System.Buffers.Binary;
using Google.Protobuf;
using RaftActors.Transport.Tls;

namespace RaftActors.Transport.Connections;

/// <summary>A peer announced a frame that this node does not take.</summary>
internal sealed class FrameSizeException(long length, int maximum)
    : Exception($"it announced a message of {length} bytes; maximum-frame-size is {maximum}");

/// <summary>
/// Cuts what a connection receives into frames: four bytes with the length, then the message. Small messages are copied out of the
/// buffer, the rest of a
/// large one is received where it stays.
/// </summary>
internal sealed class FrameReader(int maximumFrameSize, bool bigEndian, Action<ByteString> receive)
{
    public const int PrefixSize = 4;
    private const int BufferSize = 64 * 1024;

    private readonly byte[] _buffer = new byte[BufferSize];
    private int _start;
    private int _end;
    private bool _hasBegun;

    private byte[]? _large;
    private int _largeFilled;

    /// <summary>Where the next bytes go; never empty.</summary>
    public Memory<byte> Free => _large is null ? _buffer.AsMemory(_end) : _large.AsMemory(_largeFilled);

    /// <summary>So many bytes have come into <see cref="Free"/>.</summary>
    /// <exception cref="FrameSizeException">They announce a frame that is too large.</exception>
    public void Add(int received)
    {
        if (_large is null)
        {
            _end += received;
            TakeFrames();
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

    private void TakeFrames()
    {
        while (_end - _start >= PrefixSize)
        {
            int length = ReadLength(_buffer.AsSpan(_start));
            int body = _start + PrefixSize;
            if (length > _end - body)
            {
                BeginLarge(length);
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
            _start = _end = 0;
        }
        else if (_end == BufferSize)
        {
            // At most three bytes, a part of a length.
            _buffer.AsSpan(_start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }
    }

    private int ReadLength(ReadOnlySpan<byte> prefix)
    {
        // A ClientHello can look like a valid length. Akka.Remote's first frame is never that long.
        if (!_hasBegun && prefix is [TlsHandshake.HandshakeRecord, 3, 1 or 3, ..])
        {
            throw new InvalidDataException("it uses TLS, and this side has neither Raft:Secret nor certificates (enable-ssl is off)");
        }

        _hasBegun = true;
        int length = bigEndian ? BinaryPrimitives.ReadInt32BigEndian(prefix) : BinaryPrimitives.ReadInt32LittleEndian(prefix);
        return length >= 0 && length <= maximumFrameSize ? length : throw new FrameSizeException(length, maximumFrameSize);
    }

    // Only when the buffer is full: nobody gets much memory by announcing much.
    private void BeginLarge(int length)
    {
        if (_end < BufferSize)
        {
            return;
        }

        _large = GC.AllocateUninitializedArray<byte>(length);
        ReadOnlySpan<byte> begun = _buffer.AsSpan(_start + PrefixSize);
        begun.CopyTo(_large);
        _largeFilled = begun.Length;
        _start = _end = 0;
    }
}
