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
    public static ListenerSetup? Bind(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        if (options.OwnAddress() is not (var host, 0) || options.Nodes.Count > 1 || options.Join)
        {
            return null;
        }

        (string id, string listed) = options.Nodes.Single();
        try
        {
            string name = options.ListenOn ?? host;
            ListenerSetup listener = new(IPAddress.TryParse(name, out IPAddress? literal)
                ? literal
                : Dns.GetHostAddresses(name).OrderBy(a => a.AddressFamily != AddressFamily.InterNetwork).First());
            builder.AddSetup(listener);
            options.Nodes = new() { [id] = listed[..(listed.LastIndexOf(':') + 1)] + listener.Port.ToString(CultureInfo.InvariantCulture) };
            return listener;
        }
        catch (SocketException e)
        {
            throw new RaftConfigurationException($"{nameof(options.Nodes)}:{id}", listed, $"cannot be listened on: {e.Message}", e);
        }
    }
}
