using System.Text;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Reads the parts of a commit as one sequence of bytes, and holds only one of them at a time.</summary>
internal sealed class PartStream(IEnumerator<byte[]> parts) : Stream
{
    /// <summary>
    /// The size of the largest value that is read as an ordinary string or array. A larger one is read into pinned memory, which SQLite
    /// uses without a copy.
    /// </summary>
    private const int MaxCopiedBytes = 1 << 20;

    /// <summary>The bytes of the current part that have not been read yet.</summary>
    private ReadOnlyMemory<byte> _rest;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    /// <summary>Not the real length, which is unknown, but the size of the largest write. Decoders check counts against it.</summary>
    public override long Length => PartFormat.MaxBytes;

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>
    /// Reads a text or blob value of the given length in bytes. Returns a string or an array, or a <see cref="PinnedValue"/> if copies of
    /// it would take much memory.
    /// </summary>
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

    /// <summary>Reads from the current part, and loads the next part when that is used up. Returns 0 after the last part.</summary>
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
