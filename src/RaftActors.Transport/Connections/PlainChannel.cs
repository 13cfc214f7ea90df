using System.Net.Sockets;

namespace RaftActors.Transport.Connections;

/// <summary>
/// A socket without encryption. It sends and receives without .NET's socket event loop as long as there is nothing to wait for. Through
/// that loop, every packet wakes two threads, which takes longer than all the work on a small message.
/// </summary>
internal sealed class PlainChannel : ByteChannel
{
    /// <summary>The timeout that makes <see cref="Socket.Poll(int, SelectMode)"/> wait without a limit.</summary>
    private const int Forever = -1;

    /// <summary>Guards the backlog, because TLS on top of this channel may also send from its receiving thread, as with an alert.</summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// Copies of the bytes that the socket had no space for, in order. The first array stays queued until all of it is sent.
    /// </summary>
    private readonly Queue<byte[]> _backlog = new();

    /// <summary>
    /// True if the last receive filled its whole buffer. More bytes are then likely to be there, so the next one skips the poll.
    /// </summary>
    private bool _mayHaveMore;

    /// <summary>Takes over a connected socket, and makes it non-blocking, so that <see cref="Send"/> never waits.</summary>
    public PlainChannel(Socket socket)
    {
        Socket = socket;
        socket.Blocking = false;
    }

    /// <summary>The connected socket, in non-blocking mode. This channel owns it, and closes it.</summary>
    public Socket Socket { get; }

    /// <summary>True if bytes are queued that the socket had no space for. The sender then has to flush them.</summary>
    public override bool HasBacklog => PeekBacklog() is not null;

    /// <summary>
    /// Sends as many bytes as the socket takes without blocking, and copies the rest to the backlog. If there is a backlog already, all
    /// bytes go after it, to keep their order.
    /// </summary>
    public override void Send(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            int sent = _backlog.Count == 0 ? SendSome(bytes) : 0;
            if (sent < bytes.Length)
            {
                _backlog.Enqueue(bytes[sent..].ToArray());
            }
        }
    }

    /// <summary>Sends the backlog, and awaits the socket whenever it is full.</summary>
    public override async Task FlushAsync()
    {
        while (PeekBacklog() is { } bytes)
        {
            for (int sent = 0; sent < bytes.Length;)
            {
                sent += await Socket.SendAsync(bytes.AsMemory(sent), SocketFlags.None).ConfigureAwait(false);
            }

            DequeueBacklog();
        }
    }

    /// <summary>Sends the backlog, and blocks the calling thread whenever the socket is full.</summary>
    public override void Flush()
    {
        while (PeekBacklog() is { } bytes)
        {
            int sent = SendSome(bytes);
            while (sent < bytes.Length)
            {
                _ = Socket.Poll(Forever, SelectMode.SelectWrite);
                sent += SendSome(bytes.AsSpan(sent));
            }

            DequeueBacklog();
        }
    }

    public override ValueTask<int> ReceiveAsync(Memory<byte> into) => Socket.ReceiveAsync(into, SocketFlags.None);

    /// <summary>
    /// Blocks the calling thread until bytes arrive, and returns their number; 0 when the peer has closed the connection.
    /// </summary>
    public override int Receive(Span<byte> into)
    {
        while (true)
        {
            if (!_mayHaveMore)
            {
                _ = Socket.Poll(Forever, SelectMode.SelectRead);
            }

            int received = Socket.Receive(into, SocketFlags.None, out SocketError error);
            _mayHaveMore = error == SocketError.Success && received == into.Length;
            switch (error)
            {
                case SocketError.Success:
                    return received;
                case SocketError.WouldBlock or SocketError.Interrupted:
                    break;
                default:
                    throw new SocketException((int)error);
            }
        }
    }

    /// <summary>Sends the backlog, and then shuts down the sending direction, so that the peer reads the end of the stream.</summary>
    public override async ValueTask FinishSendingAsync()
    {
        await FlushAsync().ConfigureAwait(false);
        Socket.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Shuts the socket down in both directions, and closes it. The backlog is not sent.</summary>
    public override void Dispose()
    {
        try
        {
            // This wakes the threads that are waiting for the socket.
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Not connected any more.
        }

        Socket.Dispose();
    }

    /// <summary>Sends as many bytes as the socket takes without blocking, and returns their number: 0 if the socket is full.</summary>
    private int SendSome(ReadOnlySpan<byte> bytes)
    {
        int sent = Socket.Send(bytes, SocketFlags.None, out SocketError error);
        return error switch
        {
            SocketError.Success => sent,
            SocketError.WouldBlock => 0,
            _ => throw new SocketException((int)error),
        };
    }

    /// <summary>
    /// Returns the oldest unsent array, and leaves it queued, so that later sends do not overtake it. Null if there is none.
    /// </summary>
    private byte[]? PeekBacklog()
    {
        lock (_gate)
        {
            return _backlog.TryPeek(out byte[]? bytes) ? bytes : null;
        }
    }

    /// <summary>Removes the oldest array from the backlog, once all of it is sent.</summary>
    private void DequeueBacklog()
    {
        lock (_gate)
        {
            _backlog.Dequeue();
        }
    }
}
