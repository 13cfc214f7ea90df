using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Logs;
using RaftActors.Transport.Configuration;
using RaftActors.Transport.Connections;

namespace RaftActors.Transport.Tls;

/// <summary>Makes TLS connections out of sockets. A peer whose handshake fails is refused; nothing else happens.</summary>
internal sealed class TlsHandshake
{
    /// <summary>The first byte of every TLS connection.</summary>
    public const byte HandshakeRecord = 0x16;

    private const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    // A resumed session has the peer's certificate without its intermediates, and would keep a renewed certificate from being shown.
    private const bool MayResume = false;

    private readonly TlsSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly TlsCredentials _credentials;
    private readonly CertificateValidationCallback? _validator;

    public TlsHandshake(TlsSettings settings, DotNettySslSetup? setup, TlsCredentials credentials, ILoggingAdapter log)
    {
        _log = log;
        _credentials = credentials;
        _settings = setup is null
            ? settings
            : settings with
            {
                Mutual = setup.RequireMutualAuthentication || settings.Required,
                CheckHostname = setup.ValidateCertificateHostname || settings.CheckHostname,
                SuppressValidation = setup.SuppressValidation && !settings.Required,
            };
        _validator = setup?.CustomValidator;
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
            ServerCertificateContext = _credentials.Own(),
            ClientCertificateRequired = _settings.Mutual,
            EnabledSslProtocols = Protocols,
            AllowTlsResume = MayResume,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = check.Trust.ChainPolicy(),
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
            ClientCertificateContext = _settings.Mutual ? _credentials.Own() : null,
            EnabledSslProtocols = Protocols,
            AllowTlsResume = MayResume,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = check.Trust.ChainPolicy(),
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

            if (e is AuthenticationException { InnerException: not null })
            {
                // Only the inner exception has the reason, such as no common cipher or version.
                throw new AuthenticationException(e.FullMessage(), e);
            }

            throw;
        }
    }

    /// <summary>Looks at one peer's certificate and keeps why it was refused.</summary>
    private sealed class PeerCheck(TlsHandshake owner, string peer, bool checkHostname)
    {
        public Trust Trust { get; } = new(owner._credentials.Authorities());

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

            string[] flaws = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) ? Trust.FlawsOf(chain) : [];
            if (flaws.Length == 0)
            {
                errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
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

            if (flaws.Length > 0 && !owner._settings.SuppressValidation)
            {
                return $"its certificate [{certificate.Subject}] is not valid: {string.Join("; ", flaws)}";
            }

            return checkHostname && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                ? $"its certificate [{certificate.Subject}] does not name the host [{peer}]"
                : null;
        }
    }
}
