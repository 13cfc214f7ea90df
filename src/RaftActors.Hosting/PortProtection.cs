using Akka.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Hosting;

/// <summary>Turns the options <c>Secret</c> and <c>Tls</c> of a node or client into settings of the transport.</summary>
internal static class PortProtection
{
    /// <summary>Empty if neither is set.</summary>
    /// <param name="secret">The shared secret, or null.</param>
    /// <param name="tls">The certificates, or null.</param>
    /// <param name="nodes">The IDs of the configured nodes.</param>
    /// <exception cref="RaftConfigurationException">Both are set, or one is incomplete.</exception>
    public static Config ToConfig(string? secret, RaftTlsOptions? tls, IEnumerable<string> nodes)
    {
        if (secret is null)
        {
            return tls?.ToConfig(nodes) ?? Config.Empty;
        }

        return tls is null
            ? SharedSecret.ToConfig(secret)
            : throw new RaftConfigurationException("Secret", null, "cannot be set together with Tls. Keep Tls if you need roles");
    }
}
