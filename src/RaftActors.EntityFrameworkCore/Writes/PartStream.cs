using System.Text;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Reads the parts of a commit as one sequence of bytes, and holds only one of them at a time.</summary>
internal sealed class PartStream(IEnumerator<byte[]> parts) : Stream
{
    private const int MaxCopiedBytes = 1 << 20;

    // What has not been read of the current part.
    private ReadOnlyMemory<byte> _rest;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    /// <summary>An upper bound, against which counts are checked.</summary>
    public override long Length => PartFormat.MaxBytes;

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Returns a string or bytes, or a <see cref="PinnedValue"/> if copies would take much memory.</summary>
    public object ReadValue(int length, bool isText)
    {
        if (length > MaxCopiedBytes)
        {
            PinnedValue value = new(length, isText);
            ReadExactly(value.Bytes);
            return value;
        }

        byte[] bytes = new byte[length];
        ReadExactly(bytes);
        return isText ? Encoding.UTF8.GetString(bytes) : bytes;
    }

    public override int Read(Span<byte> buffer)
    {
        while (_rest.IsEmpty && parts.MoveNext())
        {
            _rest = parts.Current;
        }

        int length = Math.Min(buffer.Length, _rest.Length);
        _rest.Span[..length].CopyTo(buffer);
        _rest = _rest[length..];
        return length;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int ReadByte()
    {
        Span<byte> one = stackalloc byte[1];
        return Read(one) == 1 ? one[0] : -1;
    }

    public override void Flush()
    {
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
