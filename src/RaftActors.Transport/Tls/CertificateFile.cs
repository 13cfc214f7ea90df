using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RaftActors.Logs;

namespace RaftActors.Transport.Tls;

/// <summary>Reads certificates and keys as PEM, DER and PKCS #12. A <see cref="CryptographicException"/> says why it cannot.</summary>
internal static class CertificateFile
{
    private const string PemMark = "-----BEGIN";
    private const string EncryptedKey = "ENCRYPTED PRIVATE KEY";
    private const string RsaOid = "1.2.840.113549.1.1.1";
    private const string EcOid = "1.2.840.10045.2.1";
    private const string Supported = "only RSA and ECDSA keys are supported";

    private static readonly string[] KeyLabels = ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY", EncryptedKey];

    /// <summary>A certificate with its private key, and those of authorities that come with it, in any order.</summary>
    /// <param name="content">The certificates.</param>
    /// <param name="key">The key's file; null if there is none.</param>
    /// <param name="password">Empty for none.</param>
    public static SslStreamCertificateContext ReadOwn(byte[] content, byte[]? key, string password)
    {
        string? text = Pem(content);
        X509Certificate2Collection all = text is null && TypeOf(content) == X509ContentType.Pkcs12
            ? ReadPkcs12(content, password)
            : ReadCertificates(content, "PEM, DER or PKCS #12");
        if (all.FirstOrDefault(c => c.HasPrivateKey) is { } own)
        {
            return Context(own, all);
        }

        // Intermediates may also stand in the key's file.
        string[] keys = key is null ? [] : KeysIn(key, password);
        Array.ForEach(keys, pem => all.ImportFromPem(pem));
        return Context(ForTls(WithKey(all, [.. keys, text ?? ""], password)), all);
    }

    /// <summary>Takes over a certificate whose private key exists in memory only, and returns one that TLS can use.</summary>
    /// <remarks>
    /// Only Windows cannot use such a key, and needs a copy that was loaded from PKCS #12. On macOS, .NET has already put the key into a
    /// temporary keychain. On Linux the export would fail in FIPS mode, where OpenSSL lacks its algorithms.
    /// </remarks>
    public static X509Certificate2 ForTls(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows())
        {
            return certificate;
        }

        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
        }
    }

    public static SslStreamCertificateContext Context(X509Certificate2 certificate, X509Certificate2Collection? others = null) =>
        SslStreamCertificateContext.Create(certificate, others, offline: true);

    public static X509Certificate2Collection ReadAuthorities(byte[] content) => ReadCertificates(content, "PEM or DER");

    private static X509Certificate2Collection ReadCertificates(byte[] content, string formats)
    {
        X509Certificate2Collection all = [];
        if (Pem(content) is { } text)
        {
            all.ImportFromPem(text);
        }
        else if (TypeOf(content) == X509ContentType.Cert)
        {
            all.Add(X509CertificateLoader.LoadCertificate(content));
        }

        return all.Count > 0 ? all : throw new CryptographicException($"it holds no certificate in {formats} format.");
    }

    private static X509Certificate2Collection ReadPkcs12(byte[] content, string password)
    {
        try
        {
            return X509CertificateLoader.LoadPkcs12Collection(content, password);
        }
        catch (CryptographicException e)
        {
            throw new CryptographicException($"{e.FullMessage().TrimEnd('.')}. Check the password and the key: {Supported}.", e);
        }
    }

    private static X509ContentType TypeOf(byte[] content)
    {
        try
        {
            return content.Length == 0 ? X509ContentType.Unknown : X509Certificate2.GetCertContentType(content);
        }
        catch (CryptographicException)
        {
            return X509ContentType.Unknown;
        }
    }

    // PEM is ASCII. Without the other bytes it is the same in UTF-8 and UTF-16, also where files were joined with their byte order marks,
    // or without a line break between them.
    private static string? Pem(byte[] content)
    {
        string text = Encoding.ASCII.GetString(Array.FindAll(content, b => b is > 0 and < 0x80));
        return text.Contains(PemMark, StringComparison.Ordinal) ? text.Replace(PemMark, $"\n{PemMark}", StringComparison.Ordinal) : null;
    }

    // A DER file does not say which kind of key it holds, so it is offered as each.
    private static string[] KeysIn(byte[] file, string password) => Pem(file) is { } text
        ? [text]
        : [.. KeyLabels.Where(label => label != EncryptedKey || password.Length > 0).Select(label => PemEncoding.WriteString(label, file))];

    private static bool IsEncrypted(string key) => key.Contains($"{PemMark} {EncryptedKey}", StringComparison.Ordinal);

    private static X509Certificate2 WithKey(X509Certificate2Collection certificates, string[] keys, string password)
    {
        foreach ((string certificate, string key) in certificates.SelectMany(c => keys, (c, key) => (c.ExportCertificatePem(), key)))
        {
            try
            {
                return IsEncrypted(key)
                    ? X509Certificate2.CreateFromEncryptedPem(certificate, key, password)
                    : X509Certificate2.CreateFromPem(certificate, key);
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                // Another certificate may be the key's.
            }
        }

        throw new CryptographicException(WhyNoKey(certificates, string.Concat(keys), password));
    }

    // .NET has one message for all of these causes.
    private static string WhyNoKey(X509Certificate2Collection certificates, string keys, string password)
    {
        if (!keys.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            return "there is no private key. Add it to the certificate's file, or name its own file.";
        }

        if (keys.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
        {
            return "the key is encrypted in OpenSSL's traditional format. Convert it: openssl pkcs8 -topk8 -in old.key -out new.key";
        }

        if (certificates[0].PublicKey.Oid is { Value: not (RsaOid or EcOid) } algorithm)
        {
            return $"the key is of type {algorithm.FriendlyName ?? algorithm.Value}, and {Supported}.";
        }

        if (!IsEncrypted(keys))
        {
            return "the private key is damaged, or does not belong to the certificate.";
        }

        return password.Length == 0
            ? "the private key is encrypted, and no password is set."
            : "the password does not decrypt the private key, or that belongs to another certificate, or uses the unsupported scrypt.";
    }
}
