using System.Net.Sockets;

namespace RaftActors.Transport.Connections;

/// <summary>
/// A socket without encryption. Sending and receiving go past the sockets' event loop as long as there is nothing to wait for: through
/// it, every packet wakes
/// two threads, and that takes longer than all the work on a small message.
/// </summary>
internal sealed class PlainChannel : ByteChannel
{
    private const int Forever = -1;

    // TLS may also send from its receiver, as when it answers with an alert. The first array stays queued until all of it is sent.
    private readonly Lock _gate = new();
    private readonly Queue<byte[]> _backlog = new();
    private bool _more;

    public PlainChannel(Socket socket)
    {
        Socket = socket;
        socket.Blocking = false;
    }

    public Socket Socket { get; }

    public override bool HasBacklog => PeekBacklog() is not null;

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

    public override void Flush()
    {
        while (PeekBacklog() is { } bytes)
        {
            for (int sent = SendSome(bytes); sent < bytes.Length; sent += SendSome(bytes.AsSpan(sent)))
            {
                _ = Socket.Poll(Forever, SelectMode.SelectWrite);
            }

            DequeueBacklog();
        }
    }

    public override ValueTask<int> ReceiveAsync(Memory<byte> into) => Socket.ReceiveAsync(into, SocketFlags.None);

    public override int Receive(Span<byte> into)
    {
        while (true)
        {
            if (!_more)
            {
                _ = Socket.Poll(Forever, SelectMode.SelectRead);
            }

            int received = Socket.Receive(into, SocketFlags.None, out SocketError error);
            _more = error == SocketError.Success && received == into.Length;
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

    public override async ValueTask FinishSendingAsync()
    {
        await FlushAsync().ConfigureAwait(false);
        Socket.Shutdown(SocketShutdown.Send);
    }

    public override void Dispose()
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

    private byte[]? PeekBacklog()
    {
        lock (_gate)
        {
            return _backlog.TryPeek(out byte[]? bytes) ? bytes : null;
        }
    }

    private void DequeueBacklog()
    {
        lock (_gate)
        {
            _backlog.Dequeue();
        }
    }
}
