using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Transport.Configuration;
using RaftActors.Transport.Connections;

namespace RaftActors.Transport.Tls;

/// <summary>Makes TLS connections out of sockets. A peer whose handshake fails is refused; nothing else happens.</summary>
internal sealed class TlsHandshake
{
    /// <summary>The first byte of every TLS connection.</summary>
    public const byte HandshakeRecord = 0x16;

    private const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    private readonly TlsSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly Func<SslStreamCertificateContext> _certificate;
    private readonly WatchedFile<X509Certificate2Collection>? _authorities;
    private readonly CertificateValidationCallback? _validator;

    /// <exception cref="ConfigurationException">A file cannot be used.</exception>
    public TlsHandshake(TlsSettings settings, string section, ActorSystem system, ILoggingAdapter log, LogLines lines)
    {
        _log = log;
        DotNettySslSetup? setup = system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } given ? given.Value : null;
        _certificate = CertificateOf(settings, section, setup, lines);
        _settings = setup is null
            ? settings
            : settings with
            {
                Mutual = setup.RequireMutualAuthentication || settings.Required,
                CheckHostname = setup.ValidateCertificateHostname || settings.CheckHostname,
                SuppressValidation = setup.SuppressValidation && !settings.Required,
            };
        _validator = setup?.CustomValidator;
        if (settings.TrustedAuthorities.Length > 0)
        {
            _authorities = new($"{section}.ssl.trusted-authorities", settings.TrustedAuthorities, CertificateFile.ReadAuthorities, lines);
            _ = _authorities.Current();
        }

        _ = _certificate();
    }

    /// <exception cref="AuthenticationException">The peer is refused; says why.</exception>
    public async Task<ByteChannel> AcceptAsync(Socket socket, CancellationToken cancellationToken)
    {
        // SslStream may take plaintext for the start of a long record, and wait for the rest.
        byte[] first = new byte[1];
        if (await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken).ConfigureAwait(false) > 0 && first[0] != HandshakeRecord)
        {
            throw new AuthenticationException("it does not use TLS, which this node requires");
        }

        PeerCheck check = new(this, socket.RemoteEndPoint?.ToString() ?? "", checkHostname: false);
        SslServerAuthenticationOptions options = new()
        {
            ServerCertificateContext = _certificate(),
            ClientCertificateRequired = _settings.Mutual,
            EnabledSslProtocols = Protocols,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = ChainPolicy(),
            RemoteCertificateValidationCallback = _settings.Mutual ? check.Accepts : null,
        };
        return await DoAsync(socket, check, stream => stream.AuthenticateAsServerAsync(options, cancellationToken)).ConfigureAwait(false);
    }

    /// <exception cref="AuthenticationException">The peer is refused; says why.</exception>
    public async Task<ByteChannel> ConnectAsync(Socket socket, string host, CancellationToken cancellationToken)
    {
        PeerCheck check = new(this, host, _settings.CheckHostname);
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = host,
            ClientCertificateContext = _settings.Mutual ? _certificate() : null,
            EnabledSslProtocols = Protocols,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = ChainPolicy(),
            RemoteCertificateValidationCallback = check.Accepts,
        };
        try
        {
            return await DoAsync(socket, check, s => s.AuthenticateAsClientAsync(options, cancellationToken)).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new AuthenticationException("it closed the connection during the TLS handshake, so it probably does not use TLS", e);
        }
    }

    private static async Task<ByteChannel> DoAsync(Socket socket, PeerCheck check, Func<SslStream, Task> authenticate)
    {
        SslStream stream = new(new NetworkStream(socket, ownsSocket: false));
        try
        {
            await authenticate(stream).ConfigureAwait(false);
            return new TlsChannel(socket, stream);
        }
        catch (Exception e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            if (check.Refusal is { } refusal)
            {
                throw new AuthenticationException(refusal, e);
            }

            throw;
        }
    }

    // What the program has set wins over the configuration.
    private static Func<SslStreamCertificateContext> CertificateOf(
        TlsSettings settings, string section, DotNettySslSetup? setup, LogLines lines)
    {
        if ((setup?.Certificate ?? (settings.Thumbprint.Length > 0 ? FromStore(settings, section) : null)) is { } certificate)
        {
            SslStreamCertificateContext context = CertificateFile.Context(certificate);
            return () => context;
        }

        if (settings.CertificatePath.Length == 0)
        {
            throw new ConfigurationException(
                $"{section}.enable-ssl is on, and there is no certificate; "
                + $"name its file in {section}.ssl.certificate.path, or add a DotNettySslSetup.");
        }

        WatchedFile<SslStreamCertificateContext> file = new(
            $"{section}.ssl.certificate.path",
            settings.CertificatePath,
            content => CertificateFile.ReadOwn(content, settings.Password),
            lines,
            settings.KeyPath);
        return file.Current;
    }

    private static X509Certificate2 FromStore(TlsSettings settings, string section)
    {
        using X509Store store = new(settings.StoreName, settings.StoreLocation);
        store.Open(OpenFlags.ReadOnly);
        X509Certificate2Collection found = store.Certificates.Find(X509FindType.FindByThumbprint, settings.Thumbprint, validOnly: false);
        return found.FirstOrDefault(c => c.HasPrivateKey) ?? throw new ConfigurationException(
            $"{section}.ssl.certificate.thumbprint is [{settings.Thumbprint}]; "
            + $"the store {settings.StoreName} of {settings.StoreLocation} has no such certificate with a private key.");
    }

    private X509ChainPolicy? ChainPolicy()
    {
        if (_authorities is null)
        {
            return null;
        }

        X509ChainPolicy policy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(_authorities.Current());
        return policy;
    }

    /// <summary>Looks at one peer's certificate and keeps why it was refused.</summary>
    private sealed class PeerCheck(TlsHandshake owner, string peer, bool checkHostname)
    {
        public string? Refusal { get; private set; }

        public bool Accepts(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            Refusal = Reason(certificate as X509Certificate2, chain, errors);
            return Refusal is null;
        }

        private string? Reason(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            if (certificate is null)
            {
                return "it shows no certificate";
            }

            if (owner._validator is { } validator)
            {
                if (!validator(certificate, chain!, peer, errors, owner._log))
                {
                    return $"the program's validator refuses its certificate [{certificate.Subject}]";
                }

                if (!owner._settings.Required)
                {
                    return null;
                }
            }

            if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && !owner._settings.SuppressValidation)
            {
                IEnumerable<string> reasons = (chain?.ChainStatus ?? []).Select(s => s.StatusInformation.Trim().TrimEnd('.')).Distinct();
                return $"its certificate [{certificate.Subject}] is not valid: {string.Join("; ", reasons)}";
            }

            return checkHostname && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                ? $"its certificate [{certificate.Subject}] does not name the host [{peer}]"
                : null;
        }
    }
}
