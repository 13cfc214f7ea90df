using System.Net;
using System.Net.Sockets;
using RaftActors.Transport.Configuration;

namespace RaftActors.Transport.Connections;

/// <summary>Finds the addresses of hosts and connects to them.</summary>
/// <param name="settings">How to connect.</param>
/// <param name="lookUp">Finds the addresses of a name; null for the system's way.</param>
internal sealed class Dialer(TransportSettings settings, Func<string, CancellationToken, Task<IPAddress[]>>? lookUp = null)
{
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _lookUp = lookUp ?? Dns.GetHostAddressesAsync;

    /// <summary>In the order in which to try them, resolved again each time: nodes move.</summary>
    /// <exception cref="SocketException">The host has none.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out IPAddress? literal))
        {
            return [literal];
        }

        IPAddress[] all = await _lookUp(host, cancellationToken).ConfigureAwait(false);
        AddressFamily preferred = settings.PreferIpV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        IPAddress[] usable = settings.EnforceIpFamily
            ? [.. all.Where(a => a.AddressFamily == preferred)]
            : [.. all.OrderBy(a => a.AddressFamily != preferred)];
        return usable.Length > 0 ? usable : throw new SocketException((int)SocketError.HostNotFound);
    }

    /// <exception cref="SocketException">Nobody listens there.</exception>
    public async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await ResolveAsync(host, cancellationToken).ConfigureAwait(false);
        for (int i = 0; ; i++)
        {
            try
            {
                return await ConnectAsync(new IPEndPoint(Reachable(addresses[i]), port), cancellationToken).ConfigureAwait(false);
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

    private async Task<Socket> ConnectAsync(IPEndPoint remote, CancellationToken cancellationToken)
    {
        Socket socket = new(remote.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            Configure(socket);
            if (settings.Tls is not null || settings.ReaderThreads == 0)
            {
                await socket.ConnectAsync(remote, cancellationToken).ConfigureAwait(false);
                return socket;
            }

            // A socket that has once waited in the sockets' event loop wakes it for each packet from then on. Closing it ends a connect
            // that blocks.
            CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(static s => ((Socket)s!).Dispose(), socket);
            await using (registration.ConfigureAwait(false))
            {
                Action connect = () => socket.Connect(remote);
                await Task.Factory.StartNew(connect, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                    .ConfigureAwait(false);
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
