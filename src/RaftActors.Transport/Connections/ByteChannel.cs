using System.Net.Sockets;

namespace RaftActors.Transport.Connections;

/// <summary>What a connection sends and receives through: a socket, or TLS on one. One sender and one receiver at a time.</summary>
internal abstract class ByteChannel(Socket socket) : IDisposable
{
    protected Socket Socket { get; } = socket;

    /// <summary>Completes at once when there is room for all of it.</summary>
    public abstract ValueTask SendAsync(ReadOnlyMemory<byte> bytes);

    /// <summary>At least one byte, or 0 at the end.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> into);

    /// <summary>As <see cref="ReceiveAsync"/>, but waits on the calling thread.</summary>
    public abstract int Receive(Span<byte> into);

    /// <summary>No more from here; what the peer still sends can be read.</summary>
    public virtual ValueTask FinishSendingAsync()
    {
        Socket.Shutdown(SocketShutdown.Send);
        return default;
    }

    public virtual void Dispose()
    {
        try
        {
            // Those that wait on the socket learn of the end at once.
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Not connected any more.
        }

        Socket.Dispose();
    }
}
