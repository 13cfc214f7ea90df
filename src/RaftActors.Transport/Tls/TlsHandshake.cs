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

    /// <param name="plain">Disposing it ends the handshake.</param>
    /// <param name="mayBlock">The caller has a thread of its own, and gets a completed task.</param>
    /// <exception cref="AuthenticationException">The peer is refused; says why.</exception>
    public async Task<ByteChannel> AcceptAsync(PlainChannel plain, bool mayBlock)
    {
        // SslStream may take plaintext for the start of a long record, and wait for the rest.
        Socket socket = plain.Socket;
        byte[] first = new byte[1];
        int peeked = mayBlock ? Peek(socket, first) : await socket.ReceiveAsync(first.AsMemory(), SocketFlags.Peek).ConfigureAwait(false);
        if (peeked > 0 && first[0] != HandshakeRecord)
        {
            string remedy = _credentials.Secrets is null ? "" : ". Give it this node's Raft:Secret";
            throw new AuthenticationException($"it does not use TLS, which this node requires{remedy}");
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
        Func<SslStream, Task> authenticate =
            mayBlock ? Blocking(stream => stream.AuthenticateAsServer(options)) : stream => stream.AuthenticateAsServerAsync(options);
        return await DoAsync(plain, check, authenticate).ConfigureAwait(false);
    }

    /// <summary>Blocks its thread, and returns a completed task. Disposing the channel ends the handshake.</summary>
    /// <exception cref="AuthenticationException">The peer is refused; says why.</exception>
    public async Task<ByteChannel> ConnectAsync(PlainChannel plain, string host)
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
            return await DoAsync(plain, check, Blocking(stream => stream.AuthenticateAsClient(options))).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new AuthenticationException("it closed the connection during the TLS handshake, so it probably does not use TLS", e);
        }
    }

    private static int Peek(Socket socket, byte[] into)
    {
        _ = socket.Poll(Timeout.Infinite, SelectMode.SelectRead);
        return socket.Receive(into, SocketFlags.Peek);
    }

    private static Func<SslStream, Task> Blocking(Action<SslStream> authenticate) => stream =>
    {
        authenticate(stream);
        return Task.CompletedTask;
    };

    private static async Task<ByteChannel> DoAsync(PlainChannel plain, PeerCheck check, Func<SslStream, Task> authenticate)
    {
        ChannelStream below = new(plain);
        SslStream stream = new(below);
        try
        {
            await authenticate(stream).ConfigureAwait(false);
            below.IsEstablished = true;
            return new TlsChannel(plain, stream);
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

            if (owner._credentials.Secrets?.WhyMismatched(certificate) is { } mismatch)
            {
                return mismatch;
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
                return owner._credentials.Secrets is null && SecretAuthority.FingerprintOf(certificate) is not null
                    ? "it has a secret, and this side has certificates. Give both the same kind"
                    : $"its certificate [{certificate.Subject}] is not valid: {string.Join("; ", flaws)}";
            }

            return checkHostname && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                ? $"its certificate [{certificate.Subject}] does not name the host [{peer}]"
                : null;
        }
    }
}
