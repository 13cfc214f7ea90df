using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration.Hocon;

namespace RaftActors.Internal.Configuration;

/// <summary>Finds misspelt and misplaced keys outside <c>raft-actors</c>, where Akka ignores whatever it does not know.</summary>
internal static class NearMisses
{
    private static readonly string[] TlsKeys =
    [
        "enable-ssl", "ssl.required", "ssl.trusted-authorities", "ssl.suppress-validation", "ssl.require-mutual-authentication",
        "ssl.validate-certificate-hostname", "ssl.certificate.path", "ssl.certificate.key-path", "ssl.certificate.password",
        "ssl.certificate.flags", "ssl.certificate.use-thumbprint-over-file", "ssl.certificate.use-thumprint-over-file",
        "ssl.certificate.thumbprint", "ssl.certificate.store-name", "ssl.certificate.store-location", "ssl.certificate.common-name",
        "ssl.rights.members", "ssl.rights.operators", "ssl.rights.clients", "ssl.rights.applications", "ssl.secret",
        "ssl.allow-plaintext",
    ];

    private static readonly string[] OtherKeys =
    [
        "hostname", "port", "public-hostname", "public-port", "transport-class", "applied-adapters", "maximum-frame-size",
        "connection-timeout", "reader-threads", "send-buffer-size", "receive-buffer-size", "write-buffer-high-water-mark",
    ];

    /// <summary>Each key that has no effect, the one that was probably meant, and whether it concerns TLS.</summary>
    /// <param name="config">The configuration of an actor system.</param>
    /// <param name="section">The section of the transport in use.</param>
    public static IEnumerable<(string Key, string Meant, bool IsTls)> Find(Config config, string section)
    {
        bool isTlsOn = TlsCheck.IsEnabled(config, section);
        foreach ((string root, HoconValue tree) in config.IsEmpty ? [] : config.Root.GetObject()?.Items ?? [])
        {
            if (root != RaftSettings.Root && IsNear(root, RaftSettings.Root))
            {
                yield return (root, RaftSettings.Root, false);
            }

            foreach ((string path, HoconValue value) in Leaves(root, tree))
            {
                if (path.StartsWith(section + ".", StringComparison.Ordinal))
                {
                    if (InSection(path[(section.Length + 1)..]) is { } meant)
                    {
                        yield return (path, $"{section}.{meant}", Array.IndexOf(TlsKeys, meant) >= 0);
                    }
                }
                else if (!isTlsOn && IsMisplacedSwitch(config, path, value))
                {
                    yield return (path, $"{section}.enable-ssl", true);
                }
                else if (!isTlsOn && IsMisplacedSecret(path))
                {
                    yield return (path, $"{section}.ssl.secret", true);
                }
            }
        }
    }

    private static string? InSection(string key)
    {
        bool IsKey(string known) => key == known || key.StartsWith(known + ".", StringComparison.Ordinal);
        if (Array.Exists(TlsKeys, IsKey) || Array.Exists(OtherKeys, IsKey))
        {
            return null;
        }

        string name = Normalize(key);
        return IsTlsSwitch(key) ? "enable-ssl"
            : name.Contains("ssl", StringComparison.Ordinal) || key.StartsWith("rights.", StringComparison.Ordinal)
                || Array.Exists(TlsKeys, k => IsNear($"ssl.{key}", k))
                ? TlsKeys.MinBy(k => SettingsKeys.Distance(Normalize(k), name))
                : Array.Find(OtherKeys, k => IsNear(key, k));
    }

    // Other sections, such as an application's mail settings or a second transport, have such switches of their own.
    private static bool IsMisplacedSwitch(Config config, string path, HoconValue value)
    {
        if (!value.IsString() || !ScalarText.TryReadSwitch(value.GetString() ?? "", out bool isOn) || !isOn)
        {
            return false;
        }

        string[] parts = path.Split('.');
        bool isRemoting = parts is [_] or ["akka", _] || parts.Any(p => Normalize(p) == "dotnetty")
            || (parts.Length > 2 && IsNear($"{parts[0]}.{parts[1]}", "akka.remote"))
            || path.StartsWith("raft-actors.transport.", StringComparison.Ordinal);
        return isRemoting
            && (IsTlsSwitch(parts[^1]) || IsTlsSwitch(string.Concat(parts.TakeLast(2))))
            && !config.GetStringList("akka.remote.enabled-transports", []).Contains(string.Join('.', parts[..^1]), StringComparer.Ordinal);
    }

    private static bool IsMisplacedSecret(string path) =>
        path is "akka.remote.secret" or "akka.remote.ssl.secret" or "akka.remote.dot-netty.ssl.secret" or "raft-actors.secret";

    private static bool IsTlsSwitch(string key) =>
        Normalize(key) is "ssl" or "usessl" or "sslenable" or "sslenabled" or "sslenablessl"
        || (Normalize(key).Length >= 8 && IsNear(key, "enable-ssl"));

    private static bool IsNear(string written, string known)
    {
        (string a, string b, int maxEdits) = (Normalize(written), Normalize(known), known.Length < 8 ? 1 : 2);
        return Math.Abs(a.Length - b.Length) <= maxEdits && SettingsKeys.Distance(a, b) <= maxEdits;
    }

    private static string Normalize(string key) =>
        new string(Array.FindAll(key.ToCharArray(), char.IsLetterOrDigit)).ToLowerInvariant()
            .Replace("tls", "ssl", StringComparison.Ordinal);

    private static IEnumerable<(string Path, HoconValue Value)> Leaves(string path, HoconValue value) =>
        value.GetObject() is { } section ? section.Items.SelectMany(item => Leaves($"{path}.{item.Key}", item.Value)) : [(path, value)];
}
