namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>A write-only stream that counts the bytes written to it, and keeps none.</summary>
/// <param name="onBytes">Is called with the bytes of each write; null if only their number matters.</param>
internal sealed class SinkStream(Action<ReadOnlySpan<byte>>? onBytes = null) : Stream
{
    /// <summary>The number of bytes written so far.</summary>
    private long _length;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _length;

    public override long Position { get => _length; set => throw new NotSupportedException(); }

    /// <summary>Counts the bytes, and passes them to the callback if there is one.</summary>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        _length += buffer.Length;
        onBytes?.Invoke(buffer);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void WriteByte(byte value) => Write([value]);

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
