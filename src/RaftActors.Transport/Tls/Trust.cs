using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Tls;

/// <summary>Decides whether a chain leads to a trusted authority, which may be an intermediate.</summary>
/// <remarks>
/// .NET takes only self-signed certificates as anchors. It does check every link below an intermediate, and then reports that the root is
/// missing or unknown. That one report is forgiven, and only if the chain passes through the very certificate that is trusted.
/// </remarks>
/// <param name="authorities">Null for those of the operating system.</param>
internal sealed class Trust(X509Certificate2Collection? authorities)
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Downloads nothing: the URLs in a certificate are chosen by a peer that is not authenticated yet.</summary>
    public X509ChainPolicy ChainPolicy()
    {
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (authorities is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(authorities);

            // Where every platform looks for certificates that are not self-signed.
            policy.ExtraStore.AddRange(authorities);
        }

        return policy;
    }

    /// <summary>What is wrong with a chain that .NET has refused under <see cref="ChainPolicy"/>; empty if it is valid after all.</summary>
    public string[] FlawsOf(X509Chain? chain)
    {
        X509ChainElement[] links = chain is null ? [] : [.. chain.ChainElements];
        int anchor = Array.FindIndex(links, link => IsAuthority(link.Certificate));
        if (anchor < 0 || !Array.Exists(chain!.ChainStatus, s => (s.Status & NoRoot) != 0))
        {
            return Describe(chain?.ChainStatus ?? [], chain) is [_, ..] flaws ? flaws : ["its chain cannot be verified"];
        }

        // OpenSSL does not check the dates at the top of an incomplete chain.
        X509Certificate2 authority = links[anchor].Certificate;
        DateTime now = DateTime.UtcNow;
        return now < authority.NotBefore.ToUniversalTime() || now > authority.NotAfter.ToUniversalTime()
            ? [$"the authority [{authority.Subject}] has expired or is not valid yet"]
            : Describe(
                links[..(anchor + 1)].SelectMany(link => link.ChainElementStatus).Where(s => s.Status != X509ChainStatusFlags.PartialChain),
                null);
    }

    /// <summary>The trusted certificates that a certificate depends on, whether or not they are still valid.</summary>
    public X509Certificate2[] AuthoritiesOf(X509Certificate2 certificate, IEnumerable<X509Certificate2> intermediates)
    {
        using X509Chain chain = new() { ChainPolicy = ChainPolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates.ToArray());
        _ = chain.Build(certificate);
        return [.. (authorities ?? []).Where(authority => chain.ChainElements.Any(link => AreSame(link.Certificate, authority)))];
    }

    // Not Equals, which compares only issuer and serial number: anybody can copy those.
    private static bool AreSame(X509Certificate2 a, X509Certificate2 b) => a.RawDataMemory.Span.SequenceEqual(b.RawDataMemory.Span);

    private static string[] Describe(IEnumerable<X509ChainStatus> flaws, X509Chain? chain) =>
    [
        .. flaws.Select(flaw => flaw.Status == X509ChainStatusFlags.PartialChain && chain?.ChainElements is [.., var last]
                ? $"the issuer [{last.Certificate.Issuer}] is not a trusted authority, and no certificate that was sent leads to one"
                : flaw.StatusInformation.Trim().TrimEnd('.'))
            .Distinct(StringComparer.Ordinal),
    ];

    private bool IsAuthority(X509Certificate2 certificate) => authorities?.Any(authority => AreSame(authority, certificate)) == true;
}
