using System.Net;
using System.Net.Sockets;
using Akka.Actor.Setup;
using RaftActors.Transport.Connections;

namespace RaftActors.Transport;

/// <summary>
/// A free port that <see cref="TcpTransport"/> takes over instead of binding one. So the operating system can choose a port that the
/// actor system's configuration has to name, and no other process can take it in between.
/// </summary>
public sealed class ListenerSetup : Setup, IDisposable
{
    /// <summary>Opens the port.</summary>
    /// <param name="address">An address of this host.</param>
    /// <exception cref="SocketException">It cannot be listened on.</exception>
    public ListenerSetup(IPAddress address)
    {
        Socket = ListeningSocket.Open(new IPEndPoint(address, 0), isDualMode: true, backlog: 1);
        Port = ((IPEndPoint)Socket.LocalEndPoint!).Port;
    }

    /// <summary>The port that the operating system has chosen.</summary>
    public int Port { get; }

    internal Socket Socket { get; }

    /// <summary>Closes the port. A transport that has taken it over does that too, when it stops.</summary>
    public void Dispose() => Socket.Dispose();
}
