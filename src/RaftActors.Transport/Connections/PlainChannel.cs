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

    private bool _more;

    public PlainChannel(Socket socket)
        : base(socket)
    {
        socket.Blocking = false;
    }

    public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes)
    {
        int sent = Socket.Send(bytes.Span, SocketFlags.None, out SocketError error);
        return error switch
        {
            SocketError.Success when sent == bytes.Length => default,
            SocketError.Success => SendRestAsync(bytes[sent..]),
            SocketError.WouldBlock => SendRestAsync(bytes),
            _ => throw new SocketException((int)error),
        };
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

    private async ValueTask SendRestAsync(ReadOnlyMemory<byte> rest)
    {
        while (rest.Length > 0)
        {
            rest = rest[await Socket.SendAsync(rest, SocketFlags.None).ConfigureAwait(false)..];
        }
    }
}
