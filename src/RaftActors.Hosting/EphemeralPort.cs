using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Hosting;
using RaftActors.Transport;

namespace RaftActors.Hosting;

/// <summary>Port 0 for a node without peers. The port is bound first, because members, clients and seed nodes all name it.</summary>
internal static class EphemeralPort
{
    /// <summary>Replaces port 0 in the options by a port that is held for the builder's actor system. Null for any other port.</summary>
    /// <exception cref="RaftConfigurationException">The options name no address of this machine.</exception>
    public static Socket? Bind(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        if (options.OwnAddress() is not (var host, 0) || options.Nodes.Count > 1 || options.Join)
        {
            return null;
        }

        (string id, string listed) = options.Nodes.Single();
        Socket? socket = null;
        try
        {
            string name = options.ListenOn ?? host;
            IPAddress address = IPAddress.TryParse(name, out IPAddress? literal)
                ? literal
                : Dns.GetHostAddresses(name).OrderBy(a => a.AddressFamily != AddressFamily.InterNetwork).First();
            socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (OperatingSystem.IsWindows())
            {
                socket.ExclusiveAddressUse = true;
            }

            // On Linux, a port can be bound a second time until its socket listens.
            socket.Bind(new IPEndPoint(address, 0));
            socket.Listen();
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            throw new RaftConfigurationException($"{nameof(options.Nodes)}:{id}", listed, $"cannot be listened on: {e.Message}", e);
        }

        int port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        options.Nodes = new() { [id] = string.Create(CultureInfo.InvariantCulture, $"{listed[..listed.LastIndexOf(':')]}:{port}") };
        builder.AddSetup(new ListenerSetup(socket));
        return socket;
    }
}
