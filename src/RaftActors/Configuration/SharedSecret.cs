using System.Collections;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Transport;

namespace RaftActors.Internal.Configuration;

/// <summary>Turns the secret that nodes, clients and tools share into settings of the transport.</summary>
internal static class SharedSecret
{
    public const string Variable = "Raft__Secret";
    public const string Key = "akka.remote.dot-netty.tcp.ssl.secret";

    /// <summary>The value of <see cref="Variable"/>, in any letter case, as .NET's configuration reads it. Null if it is not set.</summary>
    public static string? OfEnvironment() => Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .Where(variable => Variable.Equals((string)variable.Key, StringComparison.OrdinalIgnoreCase))
        .Select(variable => (string?)variable.Value)
        .FirstOrDefault();

    /// <exception cref="RaftConfigurationException">It is empty.</exception>
    public static Config ToConfig(string secret)
    {
        // A variable that was forgotten often arrives empty, and must not mean plaintext.
        if (string.IsNullOrWhiteSpace(secret))
        {
            throw new RaftConfigurationException(
                "Secret",
                null,
                $"is empty. Generate one with 'raftactors secret', and give it to all nodes, for instance in the variable {Variable}");
        }

        // The secret is not parsed, so it may have any character, and no message of the parser can quote it.
        Config config =
            ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp { enable-ssl = on, ssl { required = on, secret = x } }");
        config.GetValue(Key).NewValue(new HoconLiteral { Value = secret });
        return config;
    }

    /// <summary>
    /// Puts the secret of the environment in front of a configuration. With a secret from either, it selects the transport that knows
    /// secrets.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The variable is empty.</exception>
    public static Config ApplyTo(Config config)
    {
        Config whole = OfEnvironment() is { } secret ? ToConfig(secret).WithFallback(config) : config;
        return whole.HasPath(Key) ? whole.WithFallback(RaftTransport.Config) : whole;
    }
}
