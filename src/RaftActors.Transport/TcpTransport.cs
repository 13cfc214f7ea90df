using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using RaftActors.Transport.Configuration;
using RaftActors.Transport.Connections;
using RaftActors.Transport.Tls;

namespace RaftActors.Transport;

/// <summary>
/// Carries Akka.Remote over TCP or TLS. It replaces Akka's own transport, and has the same wire format. Enabled by
/// <see cref="RaftTransport.Config"/>, and created by Akka.Remote.
/// </summary>
public sealed class TcpTransport : Akka.Remote.Transport.Transport
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly TransportSettings _settings;
    private readonly TlsHandshake? _tls;
    private readonly ExpiryWatch? _expiry;
    private readonly Dialer _dialer;
    private readonly ConnectionThreads _threads;
    private readonly ConnectionThreads _handshakes;
    private readonly LogLines _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Connection, bool> _connections = new(ReferenceEqualityComparer.Instance);
    private Socket? _listener;

    /// <summary>Created by Akka.Remote.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The section that <c>akka.remote.enabled-transports</c> names.</param>
    /// <exception cref="ConfigurationException">A setting is wrong; says which, and what is allowed.</exception>
    public TcpTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        string section = SectionOf(system.Settings.Config);
        ILoggingAdapter log = Logging.GetLogger(system, typeof(TcpTransport));
        _log = new LogLines(log);
        _settings = TransportSettings.From(new SettingsSection(config, section));
        if (_settings.Tls is { } tls)
        {
            DotNettySslSetup? setup = system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } given ? given.Value : null;
            TlsCredentials credentials = new(tls, section, setup?.Certificate, _log);
            _tls = new TlsHandshake(tls, setup, credentials, log);
            _expiry = credentials.Secrets is null ? new ExpiryWatch(system, credentials, _log) : null;
        }

        _dialer = new Dialer(_settings);
        _threads = new ConnectionThreads(_settings.ReaderThreads);
        _handshakes = new ConnectionThreads(_settings.ReaderThreads);
        SchemeIdentifier = _tls is null ? "tcp" : "ssl.tcp";
        MaximumPayloadBytes = _settings.MaximumFrameSize;
    }

    /// <summary>Those that are open. A closed one is forgotten a moment later.</summary>
    internal IEnumerable<Connection> Connections => _connections.Keys.Where(c => !c.Closed.IsCompleted);

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    /// <exception cref="RemoteTransportException">The address cannot be listened on; says which and why.</exception>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        if (Config.HasPath("ssl.rights") && !Config.GetStringList("applied-adapters", []).Contains("raft-actors", StringComparer.Ordinal))
        {
            throw new ConfigurationException(
                $"Setting '{SectionOf(System.Settings.Config)}.applied-adapters': must list raft-actors, which enforces ssl.rights.");
        }

        _listener = await OnOwnThread(Bind).ConfigureAwait(false);
        _expiry?.Start();
        IPEndPoint bound = (IPEndPoint)_listener.LocalEndPoint!;
        Address address = AddressOf(_settings.PublicHostname, _settings.PublicPort > 0 ? _settings.PublicPort : bound.Port);
        TaskCompletionSource<IAssociationEventListener> listener = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = listener.Task.ContinueWith(
            registered => Accept(_listener, registered.Result),
            _stopping.Token,
            TaskContinuationOptions.LongRunning | TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
        return (address, listener);
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidAssociationException">The peer cannot be reached, or is refused; says why.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        string host = remoteAddress.Host ?? "";
        int port = remoteAddress.Port ?? throw new InvalidAssociationException($"[{remoteAddress}] names no port.");
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        timeout.CancelAfter(_settings.ConnectionTimeout);
        try
        {
            return await OnOwnThread(() => DialAsync(remoteAddress, host, port, timeout.Token)).Unwrap().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            string reason = _stopping.IsCancellationRequested ? "this system is shutting down"
                : timeout.IsCancellationRequested ? $"it took longer than connection-timeout ({_settings.ConnectionTimeout.TotalSeconds} s)"
                : Explain(e);

            // Without the cause: Akka.Remote shows the innermost exception only, and this one says more.
            throw new InvalidAssociationException($"Cannot connect to [{remoteAddress}]: {reason}.") { HResult = CodeOf(e) };
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> Shutdown()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _expiry?.Stop();
        _listener?.Dispose();
        await Task.WhenAll(_connections.Keys.Select(c => c.LeaveAsync())).ConfigureAwait(false);
        return true;
    }

    // The caller continues on that thread too.
    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Runs a handshake, which the token ends by closing the channel.</summary>
    private static async Task<ByteChannel> SecureAsync(PlainChannel plain, Func<Task<ByteChannel>> handshake, CancellationToken token)
    {
        CancellationTokenRegistration closing = token.UnsafeRegister(_ => plain.Dispose(), null);
        try
        {
            return await handshake().ConfigureAwait(false);
        }
        catch (Exception e) when (token.IsCancellationRequested)
        {
            throw new TimeoutException("its TLS handshake took longer than connection-timeout", e);
        }
        finally
        {
            closing.Unregister();
        }
    }

    private static int CodeOf(Exception e) => e switch
    {
        SocketException { SocketErrorCode: SocketError.ConnectionRefused } => DialErrors.Refused,
        SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData } =>
            DialErrors.UnknownHost,
        AuthenticationException => DialErrors.Handshake,
        TimeoutException => DialErrors.SlowHandshake,
        _ => e.HResult,
    };

    private static string Explain(Exception e) => CodeOf(e) switch
    {
        DialErrors.Refused => "Connection refused, so the node is not running or has another port",
        DialErrors.UnknownHost => "the host name cannot be resolved",
        _ => e.Message.TrimEnd('.'),
    };

    // For messages: the one section in use that names this class.
    private static string SectionOf(Config config)
    {
        string name = typeof(TcpTransport).FullName!;
        return config.GetStringList("akka.remote.enabled-transports", [])
            .FirstOrDefault(s => config.GetString(s + ".transport-class", "")?.StartsWith(name, StringComparison.Ordinal) == true)
            ?? "raft-actors.transport.tcp";
    }

    private static string InAddress(string host) =>
        IPAddress.TryParse(host, out IPAddress? ip) && ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{ip}]" : host;

    private Address AddressOf(string host, int port) => new(SchemeIdentifier, System.Name, InAddress(host), port);

    private Socket Bind()
    {
        if (System.Settings.Setup.Get<ListenerSetup>() is { HasValue: true, Value: var given }
            && (_settings.Port == 0 || _settings.Port == given.Port))
        {
            given.Socket.Listen(_settings.Backlog);
            return given.Socket;
        }

        try
        {
            IPAddress[] addresses = _dialer.Resolve(_settings.Hostname);
            return ListeningSocket.Open(new IPEndPoint(addresses[0], _settings.Port), !_settings.EnforceIpFamily, _settings.Backlog);
        }
        catch (SocketException e)
        {
            string reason = e.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "another process listens there; stop it, or choose another port",
                SocketError.AddressNotAvailable =>
                    "this host has no such address; use one of its own for hostname, and public-hostname for what others connect to",
                _ => e.Message.TrimEnd('.'),
            };
            throw new RemoteTransportException($"Cannot listen on {_settings.Hostname}:{_settings.Port}: {reason}.", e);
        }
    }

    /// <summary>Blocks its thread, and returns a completed task.</summary>
    private async Task<Connection> DialAsync(Address remote, string host, int port, CancellationToken token)
    {
        Socket socket = _dialer.Connect(host, port, token);
        try
        {
            PlainChannel plain = new(socket);
            ByteChannel channel = _tls is null
                ? plain
                : await SecureAsync(plain, () => _tls.ConnectAsync(plain, host.Trim('[', ']')), token).ConfigureAwait(false);
            return Register(channel, (IPEndPoint)socket.LocalEndPoint!, remote);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Blocks its thread until the listener is closed.</summary>
    private void Accept(Socket listener, IAssociationEventListener associations)
    {
        Thread.CurrentThread.Name = "raft-accept";
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = listener.Accept();
                if (_tls is null || !_handshakes.TryStart("raft-handshake", () => _ = WelcomeAsync(socket, associations, mayBlock: true)))
                {
                    _ = WelcomeAsync(socket, associations, mayBlock: false);
                }
            }
            catch (Exception e) when (e is ObjectDisposedException || _stopping.IsCancellationRequested)
            {
                return;
            }
            catch (SocketException e)
            {
                // Too many open files, for example: those that are connected go on, and others get in when there is room.
                _log.NotAccepted(e.Message);
                Thread.Sleep(AcceptPause);
            }
        }
    }

    private async Task WelcomeAsync(Socket socket, IAssociationEventListener associations, bool mayBlock)
    {
        EndPoint? remote = null;
        try
        {
            remote = socket.RemoteEndPoint;
            _dialer.Configure(socket);
            using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            timeout.CancelAfter(_settings.ConnectionTimeout);
            PlainChannel plain = new(socket);
            ByteChannel channel = _tls is null
                ? plain
                : await SecureAsync(plain, () => _tls.AcceptAsync(plain, mayBlock), timeout.Token).ConfigureAwait(false);
            IPEndPoint peer = (IPEndPoint)remote!;
            Connection connection = Register(channel, (IPEndPoint)socket.LocalEndPoint!, AddressOf(peer.Address.ToString(), peer.Port));
            associations.Notify(new InboundAssociation(connection));
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (!_stopping.IsCancellationRequested)
            {
                _log.Refused(remote, e.Message.TrimEnd('.'));
            }
        }
    }

    private Connection Register(ByteChannel channel, IPEndPoint local, Address remote)
    {
        Connection connection = new(channel, AddressOf(_settings.Hostname, local.Port), remote, _settings, _threads, _log);
        _connections[connection] = true;
        _ = connection.Closed.ContinueWith(_ => _connections.TryRemove(connection, out bool _), TaskScheduler.Default);
        if (_stopping.IsCancellationRequested)
        {
            _ = connection.LeaveAsync();
        }

        return connection;
    }
}
