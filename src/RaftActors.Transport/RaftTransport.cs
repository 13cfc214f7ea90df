using Akka.Actor;
using Akka.Configuration;
using RaftActors.Transport.Tls;

namespace RaftActors.Transport;

/// <summary>The configuration of the transport, and the state of its certificates.</summary>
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

    /// <summary>
    /// For health checks: a phrase for each certificate or authority that has expired or is about to, and for each file with which a
    /// restart would fail. Empty if all is well, or if the system does not use this transport with TLS. Thread-safe, and reads no file:
    /// a renewal shows within a minute.
    /// </summary>
    /// <param name="system">The actor system.</param>
    public static IReadOnlyList<string> GetCertificateWarnings(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return [.. ExpiryWatch.Of(system).SelectMany(watch => watch.Warnings)];
    }
}
