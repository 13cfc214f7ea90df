using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using RaftActors.Configuration;
using RaftActors.Hosting.Health;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Network;
using RaftActors.Transport;

namespace RaftActors.Hosting;

/// <summary>For libraries that build a plugin on a stream, as RaftActors.Coordination and RaftActors.Persistence do.</summary>
internal static class RaftPluginExtensions
{
    // Without it, a quarantine between the application's actors would cut this node's calls too.
    private static readonly string Adapter = $$"""
        akka.remote.adapters.{{AdapterProvider.Name}} = "{{typeof(AdapterProvider).FullName}},RaftActors"
        akka.remote.dot-netty.tcp.applied-adapters = [{{AdapterProvider.Name}}]
        """;

    /// <summary>
    /// Prepares remoting for a <see cref="StreamClient"/> that the library starts itself, adds the health check "raft-clients", and makes
    /// the host stop the actor system last. <c>WithRaftClient</c> does the same.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="tls">Mutual TLS with certificates, or null.</param>
    /// <param name="secret">The nodes' <see cref="RaftNodeOptions.Secret"/>, or null.</param>
    public static AkkaConfigurationBuilder WithRaftRemoting(this AkkaConfigurationBuilder builder, RaftTlsOptions? tls, string? secret)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddHocon(RaftTransport.Config.WithFallback(Adapter), HoconAddMode.Append)
            .WithHealthCheck("raft-clients", RaftHealth.AreClientsServedAsync, tags: ["raft", "ready"]);
        secret ??= SharedSecret.OfEnvironment();
        if ((tls is not null || secret is not null) && TestNode.Current is null)
        {
            // The transport adapter among these settings enforces the options.
            builder.AddHocon(PortProtection.ToConfig(secret, tls, []).WithFallback(RaftSettings.Serializers()), HoconAddMode.Append);
        }

        return HostShutdown.AddTo(builder).WithActors((system, _) => RemotingCheck.Check(system.Settings.Config));
    }

    /// <summary>Binds options strictly. It refuses unknown keys, and a single value for <c>Voters</c> or <c>Tls</c>.</summary>
    /// <param name="section">The configuration.</param>
    /// <param name="options">The object to fill.</param>
    /// <exception cref="RaftConfigurationException">A key is unknown, or a value has the wrong form.</exception>
    public static void BindRaftOptions(this IConfiguration section, object options)
    {
        ArgumentNullException.ThrowIfNull(section);

        // This node would become a voter.
        if (section.GetSection("Voters") is { Value.Length: > 0 } single)
        {
            throw new RaftConfigurationException(single.Path, single.Value, "must be a list, not one value");
        }

        NodeConfiguration.Bind(section, options);
    }
}
