namespace RaftActors.Transport.Connections;

/// <summary>
/// The byte stream of a connection: a socket, or TLS on one. It allows one sender and one receiver at a time. Only the asynchronous methods
/// need the thread pool.
/// </summary>
internal abstract class ByteChannel : IDisposable
{
    /// <summary>True if the channel holds bytes that the socket had no space for. The sender then has to flush them.</summary>
    public abstract bool HasBacklog { get; }

    /// <summary>Sends the bytes without blocking. What the socket does not take is copied to the backlog, for a later flush.</summary>
    public abstract void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Sends the backlog, the bytes that the socket had no space for, and completes when the socket has taken all of it.</summary>
    public abstract Task FlushAsync();

    /// <summary>Sends the backlog, the bytes that the socket had no space for, and blocks until the socket has taken all of it.</summary>
    public abstract void Flush();

    /// <summary>Receives bytes, and returns their number: at least one, or 0 when the peer has closed the connection.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> into);

    /// <summary>Blocks until bytes arrive, and returns their number: at least one, or 0 when the peer has closed the connection.</summary>
    public abstract int Receive(Span<byte> into);

    /// <summary>Flushes the backlog, and shuts down the sending direction. What the peer still sends can be read.</summary>
    public abstract ValueTask FinishSendingAsync();

    /// <summary>Closes the socket at once, which also ends the waits of a sender and a receiver.</summary>
    public abstract void Dispose();
}
