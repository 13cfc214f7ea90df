using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftActors.Transport.Tls;

/// <summary>Reads certificates as PKCS #12 and as PEM.</summary>
internal static class CertificateFile
{
    private const string PemMark = "-----BEGIN";

    /// <summary>A certificate with its private key, and those of authorities that come with it.</summary>
    public static SslStreamCertificateContext ReadOwn(byte[] content, string password)
    {
        X509Certificate2Collection all = [];
        if (Pem(content) is { } text)
        {
            all.Add(ReadPem(text, password));
            all.ImportFromPem(text);
        }
        else
        {
            all = X509CertificateLoader.LoadPkcs12Collection(content, password);
        }

        X509Certificate2? own = all.FirstOrDefault(c => c.HasPrivateKey);
        return Context(own ?? throw new CryptographicException("it holds no certificate with a private key."), all);
    }

    public static SslStreamCertificateContext Context(X509Certificate2 certificate, X509Certificate2Collection? others = null) =>
        SslStreamCertificateContext.Create(certificate, others, offline: true);

    public static X509Certificate2Collection ReadAuthorities(byte[] content)
    {
        X509Certificate2Collection all = [];
        if (Pem(content) is { } text)
        {
            all.ImportFromPem(text);
        }
        else
        {
            all.Add(X509CertificateLoader.LoadCertificate(content));
        }

        return all.Count > 0 ? all : throw new CryptographicException("it holds no certificate.");
    }

    private static string? Pem(byte[] content)
    {
        using StreamReader reader = new(new MemoryStream(content), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        string text = reader.ReadToEnd();
        return text.Contains(PemMark, StringComparison.Ordinal) ? text : null;
    }

    private static X509Certificate2 ReadPem(string text, string password)
    {
        using X509Certificate2 read = password.Length > 0 && text.Contains("ENCRYPTED", StringComparison.Ordinal)
            ? X509Certificate2.CreateFromEncryptedPem(text, text, password)
            : X509Certificate2.CreateFromPem(text, text);

        // Windows cannot use a key for TLS that exists in memory only.
        return X509CertificateLoader.LoadPkcs12(read.Export(X509ContentType.Pkcs12), null);
    }
}
