using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftActors.Transport.Tls;

/// <summary>
/// The certificate authority that a shared secret stands for. Every process with that secret derives the same P-256 key, and so can issue
/// a certificate for itself that all the others trust.
/// </summary>
/// <remarks>The derivation and the authority's name are part of the wire format: see docs/internals/formats.md.</remarks>
internal sealed class SecretAuthority
{
    // A node shows its certificate to anyone, who can then test guesses offline. The iterations slow that down for a secret that a person
    // has chosen.
    private const int Iterations = 100_000;
    private const int KeyBytes = 32;
    private const int FingerprintBytes = 4;
    private const string NamePrefix = "CN=RaftActors secret ";

    // Certificates must have dates. These hold on a machine whose clock is not set, and never expire.
    private static readonly DateTimeOffset NotBefore = DateTimeOffset.UnixEpoch;
    private static readonly DateTimeOffset NotAfter = new(9999, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // A private key must be less than the order of the curve.
    private static readonly byte[] CurveOrder = Convert.FromHexString("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551");

    private readonly ECParameters _key;

    public SecretAuthority(string secret)
    {
        using ECDsa key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = DerivePrivateKey(secret) });
        _key = key.ExportParameters(includePrivateParameters: true);
        Fingerprint = Convert.ToHexStringLower(SHA256.HashData([.. _key.Q.X!, .. _key.Q.Y!]), 0, FingerprintBytes);

        CertificateRequest request = new(NamePrefix + Fingerprint, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        Certificate = Sign(request, request.SubjectName);
    }

    /// <summary>Names the secret in messages. It is computed from the public key, and so tells no more than a handshake does.</summary>
    public string Fingerprint { get; }

    /// <summary>The authority's self-signed certificate, without its private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>The fingerprint of the secret that a certificate claims to come from; null for any other certificate.</summary>
    public static string? FingerprintOf(X509Certificate2 certificate) =>
        certificate.Issuer.StartsWith(NamePrefix, StringComparison.Ordinal)
        && certificate.Issuer[NamePrefix.Length..] is { Length: 2 * FingerprintBytes } fingerprint
        && fingerprint.All(char.IsAsciiHexDigit)
            ? fingerprint
            : null;

    /// <summary>Issues a certificate for servers and clients, with a new private key.</summary>
    public X509Certificate2 Issue(X500DistinguishedName subject)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        OidCollection serverAndClient = [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")];
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(serverAndClient, critical: false));
        using X509Certificate2 issued = Sign(request, Certificate.SubjectName);
        return CertificateFile.ForTls(issued.CopyWithPrivateKey(key));
    }

    // About one candidate in four billion is no valid key. The next one has another salt.
    private static byte[] DerivePrivateKey(string secret)
    {
        for (int attempt = 0; ; attempt++)
        {
            byte[] salt = Encoding.ASCII.GetBytes(FormattableString.Invariant($"RaftActors authority 1/{attempt}"));
            byte[] candidate = Rfc2898DeriveBytes.Pbkdf2(secret, salt, Iterations, HashAlgorithmName.SHA256, KeyBytes);
            if (candidate.AsSpan().SequenceCompareTo(CurveOrder) < 0 && candidate.AsSpan().ContainsAnyExcept((byte)0))
            {
                return candidate;
            }
        }
    }

    private X509Certificate2 Sign(CertificateRequest request, X500DistinguishedName issuer)
    {
        using ECDsa key = ECDsa.Create(_key);
        byte[] serialNumber = [1, .. RandomNumberGenerator.GetBytes(15)];
        return request.Create(issuer, X509SignatureGenerator.CreateForECDsa(key), NotBefore, NotAfter, serialNumber);
    }
}
