using Akka.Configuration;

namespace RaftActors.Transport;

/// <summary>The configuration of the transport.</summary>
public static class RaftTransport
{
    private const string ResourceName = "RaftActors.Transport.reference.conf";

    /// <summary>
    /// Selects this transport in place of DotNetty; the settings under <c>akka.remote.dot-netty.tcp</c> keep their meaning.
    /// <c>WithRaft</c> and <c>WithRaftClient</c> add it already. For an actor system that you create yourself, use
    /// <c>RaftTransport.Config.WithFallback(config)</c>.
    /// </summary>
    public static Config Config { get; } = ConfigurationFactory.ParseString(
        $"akka.remote.dot-netty.tcp.transport-class = \"{typeof(TcpTransport).FullName}, {typeof(TcpTransport).Assembly.GetName().Name}\"");

    /// <summary>
    /// All settings with their defaults, as a section <c>raft-actors.transport.tcp</c> that <c>akka.remote.enabled-transports</c> can
    /// name.
    /// </summary>
    public static Config DefaultConfig { get; } = ConfigurationFactory.FromResource(ResourceName, typeof(RaftTransport).Assembly);
}
