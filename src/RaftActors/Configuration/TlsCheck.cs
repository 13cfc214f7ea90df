using System.Net;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Internal.Configuration.Hocon;

namespace RaftActors.Internal.Configuration;

/// <summary>Refuses settings under which TLS is meant but would not be in force, and warns of those that work but are unsafe.</summary>
internal static class TlsCheck
{
    /// <summary>Set in the configuration of <c>AddRaftTestNode</c>, where every package can see it.</summary>
    public const string TestNodeMark = "raft-actors-test-node";

    private const string Transports = "akka.remote.enabled-transports";
    private const string DefaultSection = "akka.remote.dot-netty.tcp";
    private const string OwnTransport = "RaftActors.Transport.TcpTransport";

    /// <summary>The section of the transport that gives the system its default address.</summary>
    public static string SectionOf(Config config) => config.GetStringList(Transports, []).FirstOrDefault(DefaultSection);

    public static bool IsOn(Config config, string key) => ScalarText.TryReadSwitch(Text(config, key), out bool isOn) && isOn;

    /// <summary>Whether the transport with this section uses TLS.</summary>
    public static bool IsEnabled(Config config, string section) => IsOn(config, $"{section}.enable-ssl") || HasSecret(config, section);

    /// <summary>Also works on a part of a configuration.</summary>
    /// <exception cref="RaftConfigurationException">A TLS key is misspelt or misplaced.</exception>
    public static void CheckKeys(Config config)
    {
        if (NearMisses.Find(config, SectionOf(config)).FirstOrDefault(m => m.IsTls) is ({ } key, var meant, _))
        {
            throw new RaftConfigurationException(
                key, null, $"there is no such setting, so TLS would not be set up as intended; the nearest is '{meant}'");
        }
    }

    /// <summary>Checks the complete configuration of an actor system.</summary>
    /// <exception cref="RaftConfigurationException">
    /// A TLS key is wrong, another setting defeats <c>ssl.required</c> or a secret, or plaintext is not allowed.
    /// </exception>
    public static void Check(Config config)
    {
        CheckKeys(config);
        string inUse = SectionOf(config);
        string section = AsksForTls(config, inUse) ? inUse : DefaultSection;
        if (!AsksForTls(config, section))
        {
            CheckPlaintext(config);
            RefuseIgnoredSecret(config, inUse);
            return;
        }

        Require(section == inUse && config.GetStringList(Transports, []).Count == 1, Transports, $"list only {section}");
        Require(UsesOwnTransport(config, section), $"{section}.transport-class", $"be \"{OwnTransport}, RaftActors.Transport\"");
        if (HasSecret(config, section))
        {
            // The transport then checks every peer, whatever the other settings say.
            Require(!config.HasPath($"{section}.ssl.rights"), $"{section}.ssl.rights", "be used with certificates instead of a secret");
            return;
        }

        foreach (string key in (string[])["enable-ssl", "ssl.required", "ssl.require-mutual-authentication"])
        {
            Require(IsOn(config, $"{section}.{key}"), $"{section}.{key}", "be on");
        }

        Require(!IsOn(config, $"{section}.ssl.suppress-validation"), $"{section}.ssl.suppress-validation", "be off");
        Require(Text(config, $"{section}.ssl.trusted-authorities").Length > 0, $"{section}.ssl.trusted-authorities", "name a file");
    }

    /// <summary>The most serious weakness of the settings; null if there is none.</summary>
    public static string? WhyUnsafe(Config config, DotNettySslSetup? setup)
    {
        string section = SectionOf(config);
        string ssl = $"{section}.ssl";
        if (!IsEnabled(config, section))
        {
            string host = HostOf(config, section);
            bool hasCertificate = setup is not null || Text(config, $"{ssl}.certificate.path").Length > 0
                || Text(config, $"{ssl}.certificate.thumbprint").Length > 0;
            return hasCertificate ? $"a certificate is set, but {section}.enable-ssl is off, so connections are plaintext, without TLS"
                : IsLoopback(host) ? null
                : $"this node listens on {host} in plaintext, without TLS, so anyone who reaches the port controls the process";
        }

        if (IsOn(config, $"{ssl}.required") || HasSecret(config, section))
        {
            return null;
        }

        return !(setup?.RequireMutualAuthentication ?? IsOn(config, $"{ssl}.require-mutual-authentication"))
                ? $"{ssl}.require-mutual-authentication is off, so peers without a certificate have all rights"
            : setup?.CustomValidator is not null ? null
            : setup?.SuppressValidation ?? IsOn(config, $"{ssl}.suppress-validation")
                ? $"{ssl}.suppress-validation is on, so any certificate has all rights"
            : Text(config, $"{ssl}.trusted-authorities").Length == 0
                ? $"{ssl}.trusted-authorities is empty, so a certificate from any public authority has all rights"
            : UsesOwnTransport(config, section) ? null
            : $"only {OwnTransport} reads {ssl}.trusted-authorities, so a certificate from any public authority has all rights";
    }

    /// <summary>TLS that lets anyone in protects the port no better than plaintext, and needs the same permission.</summary>
    /// <param name="config">The complete configuration of an actor system.</param>
    /// <param name="weakness">The result of <see cref="WhyUnsafe"/>.</param>
    /// <exception cref="RaftConfigurationException">The node listens beyond loopback, and has no such permission.</exception>
    public static void RequirePermission(Config config, string weakness)
    {
        string section = SectionOf(config);
        if (IsEnabled(config, section) && !IsLoopback(HostOf(config, section)) && !MayBeOpen(config, section))
        {
            throw new RaftConfigurationException(
                $"{section}.ssl",
                null,
                $"does not protect the port: {weakness}. Correct that, or use a secret. If something else protects the port, set "
                + $"{section}.ssl.allow-plaintext = on");
        }
    }

    /// <summary>Also works on the configuration from which an actor system with remoting is about to be created.</summary>
    /// <exception cref="RaftConfigurationException">A transport would listen beyond loopback without TLS, and is not allowed to.</exception>
    public static void CheckPlaintext(Config config)
    {
        IEnumerable<string> sections = config.HasPath(Transports) ? config.GetStringList(Transports) : [DefaultSection];
        if (sections.FirstOrDefault(section => IsOpen(config, section) && !MayBeOpen(config, section)) is { } open)
        {
            throw new RaftConfigurationException(
                "Raft:Secret",
                null,
                $"is missing. This node would listen on {HostOf(config, open)} in plaintext, and anyone who reaches the port would "
                + "control the process. Generate a secret with 'raftactors secret', and give it to all nodes, for instance in the variable "
                + $"{SharedSecret.Variable}. If something else protects the port, set Raft:AllowPlaintext to true, or in HOCON "
                + $"{open}.ssl.allow-plaintext = on");
        }
    }

    // A transport without a port, such as Akka's TestTransport, opens no socket.
    private static bool IsOpen(Config config, string section) => (section == DefaultSection || config.HasPath($"{section}.port"))
        && !IsEnabled(config, section) && !IsLoopback(HostOf(config, section));

    private static bool MayBeOpen(Config config, string section) =>
        IsOn(config, $"{section}.ssl.allow-plaintext") || IsOn(config, $"{DefaultSection}.ssl.allow-plaintext");

    /// <summary>The port opens before the extension exists, so only the creator of the actor system can apply the variable.</summary>
    private static void RefuseIgnoredSecret(Config config, string section)
    {
        // A test node ignores the settings that protect the application's real nodes.
        if (!IsEnabled(config, section) && !config.HasPath(TestNodeMark) && SharedSecret.OfEnvironment() is not null)
        {
            throw new RaftConfigurationException(
                SharedSecret.Variable,
                null,
                "is set, but this actor system was created without it, and uses plaintext. Create it with "
                + "ActorSystem.Create(name, MemberSystem.Setup(config)), which applies the secret");
        }
    }

    private static bool AsksForTls(Config config, string section) =>
        IsOn(config, $"{section}.ssl.required") || config.HasPath($"{section}.ssl.rights") || HasSecret(config, section);

    private static bool HasSecret(Config config, string section) =>
        config.GetValue($"{section}.ssl.secret") is { } secret && (secret.IsArray() || secret.GetString() is { Length: > 0 });

    private static string HostOf(Config config, string section) =>
        Text(config, $"{section}.hostname") is { Length: > 0 } named ? named : "0.0.0.0";

    private static bool UsesOwnTransport(Config config, string section) =>
        Text(config, $"{section}.transport-class").StartsWith(OwnTransport, StringComparison.Ordinal);

    private static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out IPAddress? ip) && IPAddress.IsLoopback(ip));

    private static string Text(Config config, string key) => config.GetString(key, "") ?? "";

    public static void Require(bool holds, string key, string what)
    {
        if (!holds)
        {
            throw new RaftConfigurationException(key, null, $"must {what}, because a secret, Raft:Tls, ssl.required or ssl.rights is set");
        }
    }
}
