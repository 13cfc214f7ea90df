using System.ComponentModel;
using System.Net.Sockets;
using Akka.Actor.Setup;

namespace RaftActors.Transport;

/// <summary>
/// A socket that <see cref="TcpTransport"/> takes over instead of binding its port. So the operating system can choose a port that the
/// actor system's configuration has to name, and no other process can take it in between.
/// </summary>
/// <param name="socket">A bound TCP socket. The transport closes it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ListenerSetup(Socket socket) : Setup
{
    internal Socket Socket { get; } = socket ?? throw new ArgumentNullException(nameof(socket));
}
