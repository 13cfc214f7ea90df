using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RaftActors.Hosting;

/// <summary>Turns the options <c>Secret</c> and <c>Tls</c> of a node or client into settings of the transport.</summary>
internal static class PortProtection
{
    public const string SecretKey = "akka.remote.dot-netty.tcp.ssl.secret";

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

        if (tls is not null)
        {
            throw new RaftConfigurationException("Secret", null, "cannot be set together with Tls. Keep Tls if you need roles");
        }

        // A variable that was forgotten often arrives empty, and must not mean plaintext.
        if (string.IsNullOrWhiteSpace(secret))
        {
            throw new RaftConfigurationException(
                "Secret",
                null,
                "is empty. Generate one with 'raftactors secret', and give it to all nodes, for instance in the variable Raft__Secret");
        }

        // The secret is not parsed, so it may have any character, and no message of the parser can quote it.
        Config config =
            ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp { enable-ssl = on, ssl { required = on, secret = x } }");
        config.GetValue(SecretKey).NewValue(new HoconLiteral { Value = secret });
        return config;
    }
}
