using System.Net;
using System.Net.Sockets;
using RaftActors.Transport.Configuration;

namespace RaftActors.Transport.Connections;

/// <summary>Finds the addresses of hosts and connects to them. It blocks, because the asynchronous calls need the thread pool.</summary>
/// <param name="settings">How to connect.</param>
/// <param name="lookUp">Finds the addresses of a name; null for the system's way.</param>
internal sealed class Dialer(TransportSettings settings, Func<string, IPAddress[]>? lookUp = null)
{
    private readonly Func<string, IPAddress[]> _lookUp = lookUp ?? Dns.GetHostAddresses;

    /// <summary>In the order in which to try them, resolved again each time: nodes move.</summary>
    /// <exception cref="SocketException">The host has none.</exception>
    public IPAddress[] Resolve(string host)
    {
        if (IPAddress.TryParse(host, out IPAddress? literal))
        {
            return [literal];
        }

        IPAddress[] all = _lookUp(host);
        AddressFamily preferred = settings.PreferIpV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        IPAddress[] usable = settings.EnforceIpFamily
            ? [.. all.Where(a => a.AddressFamily == preferred)]
            : [.. all.OrderBy(a => a.AddressFamily != preferred)];
        return usable.Length > 0 ? usable : throw new SocketException((int)SocketError.HostNotFound);
    }

    /// <exception cref="SocketException">Nobody listens there.</exception>
    public Socket Connect(string host, int port, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = Resolve(host);
        for (int i = 0; ; i++)
        {
            try
            {
                return Connect(new IPEndPoint(Reachable(addresses[i]), port), cancellationToken);
            }
            catch (SocketException) when (i < addresses.Length - 1 && !cancellationToken.IsCancellationRequested)
            {
                // The host has more addresses.
            }
        }
    }

    public void Configure(Socket socket)
    {
        socket.NoDelay = settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, settings.KeepAlive);
        if (settings.SendBufferSize > 0)
        {
            socket.SendBufferSize = settings.SendBufferSize;
        }

        if (settings.ReceiveBufferSize > 0)
        {
            socket.ReceiveBufferSize = settings.ReceiveBufferSize;
        }
    }

    private Socket Connect(IPEndPoint remote, CancellationToken cancellationToken)
    {
        Socket socket = new(remote.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            Configure(socket);

            // Closing the socket ends a connect that blocks.
            using (cancellationToken.UnsafeRegister(static s => ((Socket)s!).Dispose(), socket))
            {
                socket.Connect(remote);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }

    // A node that listens on all addresses is reached on its own.
    private static IPAddress Reachable(IPAddress address) =>
        address.Equals(IPAddress.Any) ? IPAddress.Loopback : address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : address;
}
