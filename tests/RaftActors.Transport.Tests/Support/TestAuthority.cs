using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Tests.Support;

/// <summary>Issues certificates for tests.</summary>
internal sealed class TestAuthority : IDisposable
{
    public const string Password = "secret";

    private readonly X509Certificate2 _root;

    /// <param name="name">Its common name.</param>
    /// <param name="until">Null for two years from now.</param>
    /// <param name="parent">Null for a root.</param>
    public TestAuthority(string name, DateTimeOffset? until = null, TestAuthority? parent = null)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        (DateTimeOffset from, DateTimeOffset to) = (DateTimeOffset.UtcNow.AddYears(-2), until ?? DateTimeOffset.UtcNow.AddYears(2));
        _root = parent is null ? request.CreateSelfSigned(from, to) : parent.Sign(request, from, to).CopyWithPrivateKey(key);
    }

    public string Pem => _root.ExportCertificatePem();

    public X509Certificate2 Issue(string name, bool expired = false) =>
        Issue(name, DateTimeOffset.UtcNow.AddDays(-30), DateTimeOffset.UtcNow.AddDays(expired ? -29 : 30));

    public X509Certificate2 Issue(string name, DateTimeOffset from, DateTimeOffset until)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = Sign(request, from, until);
        using X509Certificate2 withKey = certificate.CopyWithPrivateKey(key);
        return X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null, X509KeyStorageFlags.Exportable);
    }

    /// <summary>A file as a node reads it.</summary>
    public void IssueTo(string path, string name = "localhost", bool expired = false)
    {
        using X509Certificate2 certificate = Issue(name, expired);
        File.WriteAllBytes(path, certificate.Export(X509ContentType.Pkcs12, Password));
    }

    public void Dispose() => _root.Dispose();

    // As openssl does, it also signs what outlives the authority.
    private X509Certificate2 Sign(CertificateRequest request, DateTimeOffset from, DateTimeOffset until)
    {
        using ECDsa key = _root.GetECDsaPrivateKey()!;
        X509SignatureGenerator signer = X509SignatureGenerator.CreateForECDsa(key);
        return request.Create(_root.SubjectName, signer, from, until, RandomNumberGenerator.GetBytes(12));
    }
}
