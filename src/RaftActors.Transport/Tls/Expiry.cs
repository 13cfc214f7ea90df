using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Tls;

/// <summary>When a certificate that this system depends on expires.</summary>
/// <param name="Kind"><see cref="Node"/> or <see cref="Authority"/>.</param>
/// <param name="Subject">Whose it is.</param>
/// <param name="At">Its last moment.</param>
/// <param name="WarnFrom">When its renewal is overdue.</param>
internal sealed record Expiry(string Kind, string Subject, DateTimeOffset At, DateTimeOffset WarnFrom)
{
    /// <summary>The system's own certificate, or an intermediate that it sends.</summary>
    public const string Node = "node";

    public const string Authority = "authority";

    // Short-lived certificates are renewed automatically, by cert-manager when a third of their lifetime is left.
    private const int WarnedPartOfLifetime = 5;

    private static readonly TimeSpan LongestWarning = TimeSpan.FromDays(30);

    public static Expiry[] Of(SslStreamCertificateContext own, X509Certificate2Collection? authorities, DateTimeOffset now) =>
    [
        Of(Node, own.TargetCertificate),
        .. own.IntermediateCertificates.Select(certificate => Of(Node, certificate)),
        .. (authorities is null ? [] : InUse(authorities, own, now)).Select(certificate => Of(Authority, certificate)),
    ];

    public string Describe(DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture,
        $"the {(Kind == Node ? "certificate" : "authority")} [{Subject}] {(now > At ? "expired" : "expires")} at {At:u}");

    private static Expiry Of(string kind, X509Certificate2 certificate)
    {
        DateTimeOffset at = certificate.NotAfter.ToUniversalTime();
        TimeSpan part = (at - certificate.NotBefore.ToUniversalTime()) / WarnedPartOfLifetime;
        return new Expiry(kind, certificate.Subject, at, at - (part < LongestWarning ? part : LongestWarning));
    }

    // Bundles keep old authorities. One that was renewed with the same key does not count, nor one that has expired and is not our own.
    private static X509Certificate2[] InUse(X509Certificate2Collection all, SslStreamCertificateContext own, DateTimeOffset now)
    {
        X509Certificate2[] newest =
        [
            .. all.GroupBy(a => (a.Subject, a.GetPublicKeyString())).Select(renewals => renewals.MaxBy(a => a.NotAfter)!),
        ];
        X509Certificate2[] valid = Array.FindAll(newest, a => now <= a.NotAfter.ToUniversalTime());
        return valid.Length == 0 || valid.Length == newest.Length
            ? newest
            : [.. valid, .. new Trust([.. newest]).AuthoritiesOf(own.TargetCertificate, own.IntermediateCertificates)];
    }
}
