using System.Net;
using System.Net.Sockets;
using Akka.Configuration;

namespace RaftActors.Node;

/// <summary>The address at which a node listens for its peers.</summary>
internal static class PeerPort
{
    private const string Section = "akka.remote.dot-netty.tcp";

    /// <summary>Opens the port and closes it again: Akka would say so too, but behind the data was touched, and with a stack trace.</summary>
    /// <exception cref="AddressUnusableException">The port is in use, or the address is not this machine's.</exception>
    public static async Task CheckAsync(Config config, CancellationToken cancellationToken)
    {
        int port = config.GetInt($"{Section}.port", 2552);
        if (port == 0 || config.GetString("akka.actor.provider") is "local")
        {
            return;
        }

        string host = config.GetString($"{Section}.hostname") is { Length: > 0 } named ? named : IPAddress.Any.ToString();
        try
        {
            IPAddress address = IPAddress.TryParse(host, out IPAddress? parsed)
                ? parsed
                : (await Dns.GetHostAddressesAsync(host, AddressFamily.InterNetwork, cancellationToken).ConfigureAwait(false))[^1];
            using Socket probe = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(address, port));
            probe.Listen(1);
        }
        catch (SocketException e)
        {
            throw new AddressUnusableException(
                e.SocketErrorCode == SocketError.AddressAlreadyInUse
                    ? $"{host}:{port} is in use by another process: this node is already running, or another program has its port ({Section}.port)."
                    : $"the node cannot listen at {host}:{port}: {e.Message}. It must be an address of this machine ({Section}.hostname).",
                e);
        }
    }
}
