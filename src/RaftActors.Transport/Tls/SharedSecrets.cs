using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Tls;

/// <summary>
/// The authorities of this system's secrets. It trusts them all, and the first issues its certificate. That certificate lists their
/// fingerprints, so that both sides of a handshake can say when the secrets do not match.
/// </summary>
internal sealed class SharedSecrets
{
    private const string OwnName = "RaftActors";
    private const string UnitOid = "2.5.4.11";

    private readonly SecretAuthority[] _authorities;

    /// <param name="secrets">One, or two while one replaces the other.</param>
    public SharedSecrets(IEnumerable<string> secrets)
    {
        _authorities = [.. secrets.Select(secret => new SecretAuthority(secret))];
        Authorities = [.. _authorities.Select(authority => authority.Certificate)];
    }

    public X509Certificate2Collection Authorities { get; }

    private string Own => _authorities[0].Fingerprint;

    public X509Certificate2 IssueCertificate()
    {
        X500DistinguishedNameBuilder subject = new();
        subject.AddCommonName(OwnName);
        foreach (SecretAuthority authority in _authorities)
        {
            subject.AddOrganizationalUnitName(authority.Fingerprint);
        }

        return _authorities[0].Issue(subject.Build());
    }

    /// <summary>
    /// Explains a mismatch from the names in a peer's certificate. Null proves nothing: the chain decides who is trusted.
    /// </summary>
    public string? WhyMismatched(X509Certificate2 peer)
    {
        if (SecretAuthority.FingerprintOf(peer) is not { } theirs)
        {
            return $"it has a certificate [{peer.Subject}], and this side has a secret. Give both the same Raft:Secret";
        }

        if (!Array.Exists(_authorities, authority => authority.Fingerprint == theirs))
        {
            return $"it has another secret (fingerprint {theirs}) than this side ({Own}). Give both the same Raft:Secret";
        }

        bool acceptsOurs = peer.SubjectName.EnumerateRelativeDistinguishedNames().Any(
            part => !part.HasMultipleElements && part.GetSingleElementType().Value == UnitOid && part.GetSingleElementValue() == Own);
        return acceptsOurs ? null : $"it has another secret (fingerprint {theirs}), and does not know the first of this side's Raft:Secret "
            + $"({Own}). A new secret must be the second on all nodes before it becomes the first on any";
    }
}
