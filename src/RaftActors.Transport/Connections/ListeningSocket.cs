using System.Net;
using System.Net.Sockets;

namespace RaftActors.Transport.Connections;

/// <summary>Opens a port that no other process can take over.</summary>
internal static class ListeningSocket
{
    /// <param name="local">Port 0 lets the operating system choose.</param>
    /// <param name="isDualMode">Whether <c>::</c> also accepts IPv4.</param>
    /// <param name="backlog">How many connections may wait to be accepted.</param>
    /// <exception cref="SocketException">The port is in use, or the address is not one of this host.</exception>
    public static Socket Open(IPEndPoint local, bool isDualMode, int backlog)
    {
        Socket socket = new(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (local.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = isDualMode;
            }

            if (OperatingSystem.IsWindows())
            {
                // There another process could take the port over. Elsewhere that is impossible once the socket listens.
                socket.ExclusiveAddressUse = true;
            }

            socket.Bind(local);
            socket.Listen(backlog);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
