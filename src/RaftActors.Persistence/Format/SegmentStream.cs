namespace RaftActors.Persistence.Format;

/// <summary>Reads a part of an array. Unlike a <see cref="MemoryStream"/>, it can be given another, so that its reader is reused.</summary>
internal sealed class SegmentStream : Stream
{
    private ArraySegment<byte> _bytes;
    private int _position;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => _bytes.Count;

    public override long Position { get => _position; set => _position = checked((int)value); }

    public void Reset(ArraySegment<byte> bytes)
    {
        _bytes = bytes;
        _position = 0;
    }

    /// <summary>The next bytes, without a copy. The caller has checked that there are so many.</summary>
    public ArraySegment<byte> Slice(int count)
    {
        ArraySegment<byte> slice = _bytes.Slice(_position, count);
        _position += count;
        return slice;
    }

    public override int ReadByte() => _position < _bytes.Count ? _bytes[_position++] : -1;

    public override int Read(Span<byte> buffer)
    {
        int count = Math.Min(buffer.Length, _bytes.Count - _position);
        _bytes.AsSpan(_position, count).CopyTo(buffer);
        _position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
