using System.Globalization;
using System.Text.Json;
using Akka.Configuration;
using RaftActors.Configuration;

namespace RaftActors.Hosting;

/// <summary>
/// Mutual TLS for all remoting of the actor system. With these options, a setting that would switch TLS or validation off stops the start.
/// </summary>
/// <remarks>
/// Without <see cref="Members"/>, every certificate of the authority has all rights. With it, a certificate has only the roles that list
/// its common name or one of its DNS names. Names are compared whole, ignoring case.
/// </remarks>
public sealed class RaftTlsOptions
{
    /// <summary>
    /// This process's certificate with its intermediates: a PKCS #12 or PEM file. Required. A renewed file is used without a restart.
    /// </summary>
    public string? Certificate { get; set; }

    /// <summary>A PEM or DER file with the private key, RSA or ECDSA; null if <see cref="Certificate"/> contains the key.</summary>
    public string? Key { get; set; }

    /// <summary>The password of the certificate or key; null if there is none.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// A PEM file with the certificate authorities to trust, roots or intermediates. Required. Neither the issuer of an intermediate nor
    /// the system's authorities are trusted.
    /// </summary>
    public string? Authority { get; set; }

    /// <summary>The certificate name of each node, by node ID. Members also have all other roles.</summary>
    public Dictionary<string, string> Members { get; set; } = [];

    /// <summary>The certificate names that may read the status and run operator commands, including backups.</summary>
    public IList<string> Operators { get; set; } = [];

    /// <summary>The certificate names that may send commands and queries to streams.</summary>
    public IList<string> Clients { get; set; } = [];

    /// <summary>
    /// The certificate names of the application's other actor systems, such as Akka.Cluster nodes. They are clients that may also use
    /// all of Akka.Remote, including remote deployment, so they must be as trustworthy as members.
    /// </summary>
    public IList<string> Applications { get; set; } = [];

    /// <param name="nodes">The IDs of the configured nodes.</param>
    internal Config ToConfig(IEnumerable<string> nodes)
    {
        Require(!string.IsNullOrWhiteSpace(Certificate), nameof(Certificate), "must name this process's certificate, a .pfx or PEM file");
        Require(!string.IsNullOrWhiteSpace(Authority), nameof(Authority), "must name a PEM file with the certificate authority to trust");
        return HoconFile.Parse(
            $$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl {
                required = on
                certificate { path = {{Json(Certificate)}}, key-path = {{Json(Key ?? "")}}, password = {{Json(Password ?? "")}} }
                trusted-authorities = {{Json(Authority)}}
                {{Rights(nodes)}}
              }
            }
            """,
            "Tls");
    }

    private static string Json<T>(T value) => JsonSerializer.Serialize(value);

    private static void Require(bool holds, string key, string allowed)
    {
        if (!holds)
        {
            throw new RaftConfigurationException($"Tls:{key}", null, allowed);
        }
    }

    private string Rights(IEnumerable<string> nodes)
    {
        if (Members.Count + Operators.Count + Clients.Count + Applications.Count == 0)
        {
            return "";
        }

        const string Allowed = "must give the certificate name of every node by its ID, for instance \"Members\": { \"1\": \"node1\" }";
        Require(Members.Count > 0, nameof(Members), Allowed);
        foreach (string node in nodes.Concat(Members.Keys))
        {
            bool isId = uint.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) && id > 0;
            Require(isId && !string.IsNullOrWhiteSpace(Members.GetValueOrDefault(node)), $"{nameof(Members)}:{node}", Allowed);
        }

        return $"rights = {Json(new { members = Members, operators = Operators, clients = Clients, applications = Applications })}";
    }
}
