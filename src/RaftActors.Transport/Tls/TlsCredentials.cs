using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using RaftActors.Transport.Configuration;

namespace RaftActors.Transport.Tls;

/// <summary>This system's certificate and the authorities that it trusts, as they are now. Thread-safe.</summary>
internal sealed class TlsCredentials
{
    private readonly SslStreamCertificateContext? _given;
    private readonly WatchedFile<SslStreamCertificateContext>? _own;
    private readonly WatchedFile<X509Certificate2Collection>? _authorities;

    /// <param name="settings">Name the files.</param>
    /// <param name="section">Where the settings are, for messages.</param>
    /// <param name="certificate">What the program has set, which wins over the configuration.</param>
    /// <param name="log">Learns of renewals.</param>
    /// <exception cref="ConfigurationException">A file cannot be used.</exception>
    public TlsCredentials(TlsSettings settings, string section, X509Certificate2? certificate, LogLines log)
    {
        if (settings.Secrets.Count > 0)
        {
            Secrets = certificate is null
                ? new SharedSecrets(settings.Secrets)
                : throw new ConfigurationException($"{section}.ssl.secret is set, and so is a DotNettySslSetup. Use only one of them.");
            _given = CertificateFile.Context(Secrets.IssueCertificate());
        }
        else if ((certificate ?? (settings.Thumbprint.Length > 0 ? FromStore(settings, section) : null)) is { } given)
        {
            _given = CertificateFile.Context(given);
        }
        else if (settings.CertificatePath.Length > 0)
        {
            _own = new(
                $"{section}.ssl.certificate.path",
                settings.KeyPath.Length == 0 ? [settings.CertificatePath] : [settings.CertificatePath, settings.KeyPath],
                files => CertificateFile.ReadOwn(files[0], files.ElementAtOrDefault(1), settings.Password),
                log);
        }
        else
        {
            throw new ConfigurationException(
                $"{section}.enable-ssl is on, and there is no certificate; "
                + $"name its file in {section}.ssl.certificate.path, or add a DotNettySslSetup.");
        }

        if (settings.TrustedAuthorities.Length > 0)
        {
            _authorities = new(
                $"{section}.ssl.trusted-authorities",
                [settings.TrustedAuthorities],
                files => CertificateFile.ReadAuthorities(files[0]),
                log);
        }
    }

    /// <summary>Null when certificates are used.</summary>
    public SharedSecrets? Secrets { get; }

    /// <summary>A phrase for each file that was unusable when it was last read.</summary>
    public IEnumerable<string> Problems => new[] { _own?.Problem, _authorities?.Problem }.OfType<string>();

    public SslStreamCertificateContext Own() => _given ?? _own!.Current();

    /// <summary>Null for those of the operating system.</summary>
    public X509Certificate2Collection? Authorities() => Secrets?.Authorities ?? _authorities?.Current();

    private static X509Certificate2 FromStore(TlsSettings settings, string section)
    {
        using X509Store store = new(settings.StoreName, settings.StoreLocation);
        store.Open(OpenFlags.ReadOnly);
        X509Certificate2Collection found = store.Certificates.Find(X509FindType.FindByThumbprint, settings.Thumbprint, validOnly: false);
        return found.FirstOrDefault(c => c.HasPrivateKey) ?? throw new ConfigurationException(
            $"{section}.ssl.certificate.thumbprint is [{settings.Thumbprint}]; "
            + $"the store {settings.StoreName} of {settings.StoreLocation} has no such certificate with a private key.");
    }
}
