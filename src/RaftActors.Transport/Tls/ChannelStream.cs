using RaftActors.Transport.Connections;

namespace RaftActors.Transport.Tls;

/// <summary>The stream below TLS. Unlike a <c>NetworkStream</c>, it can write without blocking and without the thread pool.</summary>
internal sealed class ChannelStream(PlainChannel channel) : Stream
{
    /// <summary>During the handshake, this stream flushes the channel. Afterwards the <see cref="FrameWriter"/> does.</summary>
    public bool IsEstablished { get; set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    // SslStream reads no bytes first, to rent its buffer later. That is not worth a system call.
    public override int Read(Span<byte> buffer) => buffer.IsEmpty ? 0 : channel.Receive(buffer);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        channel.ReceiveAsync(buffer);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer) => channel.Send(buffer);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        channel.Send(buffer.Span);
        return default;
    }

    public override void Flush()
    {
        if (!IsEstablished)
        {
            channel.Flush();
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => IsEstablished ? Task.CompletedTask : channel.FlushAsync();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
