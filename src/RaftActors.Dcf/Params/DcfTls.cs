using System.Globalization;
using System.Net.Security;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Logs;
using RaftActors.Transport;

namespace RaftActors.Dcf;

/// <summary>
/// Encrypted connections between nodes from DCF's parameters: certificate and key in PEM files, both sides checked against the authorities
/// in <c>SSL_CA</c>.
/// </summary>
internal sealed class DcfTls
{
    public const string Authorities = "SSL_CA";
    public const string CertificateFile = "SSL_CERT";
    public const string KeyFile = "SSL_KEY";
    public const string Revocations = "SSL_CRL";
    public const string Password = "SSL_PWD_PLAINTEXT";
    public const string EncryptedPassword = "SSL_PWD_CIPHERTEXT";
    public const string NotifyTime = "SSL_CERT_NOTIFY_TIME";
    public const int DefaultNotifyDays = 30;

    private readonly string? _revocations;
    private readonly RateLimitedLog _refusals = new(TimeSpan.FromSeconds(10));

    private DcfTls(X509Certificate2 certificate, string authorities, string? revocations)
    {
        Certificate = certificate;
        _revocations = revocations;
        Setup = new DotNettySslSetup(
            certificate, suppressValidation: false, requireMutualAuthentication: true, validateCertificateHostname: false, Accepts);
        Settings = RaftTransport.Config.WithFallback(ConfigurationFactory.ParseString($$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl.trusted-authorities = {{JsonSerializer.Serialize(authorities)}}
            }
            """));
    }

    /// <summary>What this node shows of itself.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>Certificate and checks for the transport.</summary>
    public DotNettySslSetup Setup { get; }

    /// <summary>The transport that uses them.</summary>
    public Config Settings { get; }

    /// <summary>Null when no certificate is set: connections are then as <see cref="DcfOptions.Config"/> says.</summary>
    /// <param name="values">Parameters that are set.</param>
    /// <param name="decrypt">The application's callback.</param>
    /// <exception cref="DcfConfigurationException">A parameter is missing, or a file cannot be used.</exception>
    public static DcfTls? From(IReadOnlyDictionary<string, string> values, DecryptPwd? decrypt)
    {
        if (!values.TryGetValue(CertificateFile, out string? certificateFile))
        {
            return values.Keys.FirstOrDefault(k => k is Authorities or KeyFile or Revocations or Password or EncryptedPassword) is { } alone
                ? throw new DcfConfigurationException(
                    $"{alone} is set, and {CertificateFile} is not. Encrypted connections need {CertificateFile}, {KeyFile} and "
                        + $"{Authorities}.")
                : null;
        }

        if (!values.TryGetValue(Authorities, out string? authorities))
        {
            throw new DcfConfigurationException(
                $"{CertificateFile} is set, and {Authorities} is not: set it to the file with the trusted certificate authorities.");
        }

        string keyFile = values.GetValueOrDefault(KeyFile, certificateFile);
        string certificate = Read(CertificateFile, certificateFile);
        string key = Read(KeyFile, keyFile);
        _ = Read(Authorities, authorities);
        string? revocations = values.GetValueOrDefault(Revocations);
        if (revocations is not null)
        {
            _ = ListOf(revocations);
        }

        return new DcfTls(Load(certificate, certificateFile, key, keyFile, PasswordOf(values, decrypt)), authorities, revocations);
    }

    /// <summary>Says in time that the certificate ends.</summary>
    /// <param name="log">Where to say it.</param>
    /// <param name="days">So many days before.</param>
    public void WarnBeforeTheEnd(ILoggingAdapter log, long days)
    {
        TimeSpan left = Certificate.NotAfter.ToUniversalTime() - DateTime.UtcNow;
        if (left < TimeSpan.FromDays(days))
        {
            string day = Certificate.NotAfter.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
            LogLines.CertificateEnds(log, Certificate.Subject, day, CertificateFile, KeyFile);
        }
    }

    private static string? PasswordOf(IReadOnlyDictionary<string, string> values, DecryptPwd? decrypt)
    {
        if (!values.TryGetValue(EncryptedPassword, out string? cipherText))
        {
            return values.GetValueOrDefault(Password);
        }

        return decrypt is null
            ? throw new DcfConfigurationException(
                $"{EncryptedPassword} is set, but nothing decrypts it: register a callback with Dcf.RegisterDecryptPwd, or set {Password}.")
            : decrypt(cipherText);
    }

    private static X509Certificate2 Load(string certificate, string certificateFile, string key, string keyFile, string? password)
    {
        try
        {
            bool isEncrypted = key.Contains("BEGIN ENCRYPTED PRIVATE KEY", StringComparison.Ordinal);
            if (isEncrypted && string.IsNullOrEmpty(password))
            {
                throw new DcfConfigurationException(
                    $"The private key in {keyFile} ({KeyFile}) has a password. Set {Password}, or {EncryptedPassword} with "
                        + "Dcf.RegisterDecryptPwd.");
            }

            using X509Certificate2 read = isEncrypted
                ? X509Certificate2.CreateFromEncryptedPem(certificate, key, password)
                : X509Certificate2.CreateFromPem(certificate, key);

            // Windows cannot use a key for TLS that exists in memory only.
            return X509CertificateLoader.LoadPkcs12(read.Export(X509ContentType.Pkcs12), null);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new DcfConfigurationException(
                $"The certificate in {certificateFile} ({CertificateFile}) and the private key in {keyFile} ({KeyFile}) cannot be used "
                    + $"together: {e.FullMessage()} Allowed: PEM files; an encrypted key as PKCS #8 (openssl pkcs8 -topk8) "
                + "with its password.", e);
        }
    }

    private static string Read(string name, string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DcfConfigurationException($"{name} is \"{file}\", which cannot be read: {e.Message}", e);
        }
    }

    private static CertificateRevocationListBuilder ListOf(string file)
    {
        string text = Read(Revocations, file);
        try
        {
            return CertificateRevocationListBuilder.LoadPem(text, out BigInteger _);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new DcfConfigurationException(
                $"{Revocations} is \"{file}\", which is not a certificate revocation list in PEM format: {e.FullMessage()}", e);
        }
    }

    /// <summary>
    /// Nodes are named by their addresses in the cluster configuration, so the name in a certificate does not count; who issued it does.
    /// The list is read for each connection, so a new one counts at once.
    /// </summary>
    private bool Accepts(X509Certificate2? certificate, X509Chain? chain, string peer, SslPolicyErrors errors, ILoggingAdapter log)
    {
        string? why = certificate is null ? "no certificate was presented"
            : errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) ? WhyNotTrusted(chain)
            : IsRevoked(certificate) ? "it is revoked"
            : null;
        if (why is not null && _refusals.MayWrite(TimeSpan.FromMilliseconds(Environment.TickCount64), out long suppressed))
        {
            LogLines.CertificateRefused(log, certificate?.Subject, peer, why, suppressed);
        }

        return why is null;
    }

    private static string WhyNotTrusted(X509Chain? chain) =>
        string.Join("; ", (chain?.ChainStatus ?? []).Select(s => s.StatusInformation.Trim()).Distinct());

    private bool IsRevoked(X509Certificate2 certificate) =>
        _revocations is not null && ListOf(_revocations).RemoveEntry(certificate.SerialNumberBytes.Span);
}
