using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Configuration;

/// <summary>What this node shows of itself and asks of the others; reference.conf says what each means.</summary>
internal sealed record TlsSettings
{
    /// <summary>Empty when the certificate comes from the store, or from the program.</summary>
    public string CertificatePath { get; init; } = "";

    /// <summary>Empty when the key is in the certificate's file.</summary>
    public string KeyPath { get; init; } = "";

    public bool Required { get; init; }

    public string Password { get; init; } = "";

    /// <summary>Empty when the certificate does not come from the store.</summary>
    public string Thumbprint { get; init; } = "";

    public string StoreName { get; init; } = "My";

    public StoreLocation StoreLocation { get; init; } = StoreLocation.CurrentUser;

    public string TrustedAuthorities { get; init; } = "";

    public bool Mutual { get; init; } = true;

    public bool CheckHostname { get; init; }

    public bool SuppressValidation { get; init; }

    /// <summary>Empty when certificates are used.</summary>
    public IReadOnlyList<string> Secrets { get; init; } = [];

    /// <summary>Null without TLS.</summary>
    public static TlsSettings? From(SettingsSection section)
    {
        if (section.Secrets() is [_, ..] secrets)
        {
            return WithSecrets(section, secrets);
        }

        return section.Switch("enable-ssl") ? WithCertificates(section) : null;
    }

    private static TlsSettings WithSecrets(SettingsSection section, string[] secrets)
    {
        foreach (string key in (string[])["ssl.certificate.path", "ssl.certificate.thumbprint", "ssl.trusted-authorities"])
        {
            if (section.Text(key).Length > 0)
            {
                throw section.Wrong(key, "only an empty value, because a secret is set, which replaces certificates");
            }
        }

        return section.Switch("ssl.validate-certificate-hostname")
            ? throw section.Wrong("ssl.validate-certificate-hostname", "only off, because the certificate of a secret names no host")
            : new TlsSettings { Secrets = secrets, Required = true };
    }

    private static TlsSettings WithCertificates(SettingsSection section)
    {
        bool fromStore = section.Switch("ssl.certificate.use-thumbprint-over-file");
        string thumbprint = fromStore ? section.Text("ssl.certificate.thumbprint") : "";
        if (fromStore && thumbprint.Length == 0)
        {
            throw section.Wrong("ssl.certificate.thumbprint", "the thumbprint of a certificate, because use-thumbprint-over-file is on");
        }

        string store = section.Text("ssl.certificate.store-name");
        return new TlsSettings
        {
            CertificatePath = fromStore ? "" : section.Text("ssl.certificate.path"),
            KeyPath = section.Text("ssl.certificate.key-path"),
            Required = section.Switch("ssl.required"),
            Password = section.Text("ssl.certificate.password"),
            Thumbprint = thumbprint,
            StoreName = store.Length > 0 ? store : "My",
            StoreLocation = section.OneOf("ssl.certificate.store-location", "current-user", "local-machine") == "local-machine"
                ? StoreLocation.LocalMachine
                : StoreLocation.CurrentUser,
            TrustedAuthorities = section.Text("ssl.trusted-authorities"),
            Mutual = section.Switch("ssl.require-mutual-authentication"),
            CheckHostname = section.Switch("ssl.validate-certificate-hostname"),
            SuppressValidation = section.Switch("ssl.suppress-validation"),
        };
    }
}
