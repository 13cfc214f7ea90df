namespace RaftActors.Transport.Connections;

/// <summary>
/// What a connection sends and receives through: a socket, or TLS on one. One sender and one receiver at a time. Only the asynchronous
/// methods need the thread pool.
/// </summary>
internal abstract class ByteChannel : IDisposable
{
    /// <summary>Bytes are kept that the socket had no room for. The sender has to flush them.</summary>
    public abstract bool HasBacklog { get; }

    /// <summary>Takes all the bytes, and never waits.</summary>
    public abstract void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Completes when the socket has taken the backlog.</summary>
    public abstract Task FlushAsync();

    /// <summary>As <see cref="FlushAsync"/>, but waits on the calling thread.</summary>
    public abstract void Flush();

    /// <summary>At least one byte, or 0 at the end.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> into);

    /// <summary>As <see cref="ReceiveAsync"/>, but waits on the calling thread.</summary>
    public abstract int Receive(Span<byte> into);

    /// <summary>No more from here; what the peer still sends can be read.</summary>
    public abstract ValueTask FinishSendingAsync();

    public abstract void Dispose();
}
