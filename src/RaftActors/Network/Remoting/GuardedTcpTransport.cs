using System.Net;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace RaftActors.Remoting;

/// <summary>
/// Akka.Remote's own TCP transport, prevented from shutting the node down. With TLS, that transport runs the coordinated shutdown of its
/// actor system as soon as one peer that it connects to fails the handshake, and no setting turns this off: one bad certificate would stop
/// every healthy member. So it gets a small actor system of its own, whose coordinated shutdown does nothing; the failed connection is
/// reported as any other, and tried again. Without TLS the transport is used as it is.
/// </summary>
public sealed class GuardedTcpTransport : AkkaTransport
{
    private const string InnerClass = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private readonly ActorSystem? _shield;
    private readonly AkkaTransport _inner;
    private readonly TimeSpan _timeout;

    /// <summary>Created by Akka.Remote, which finds the class in <c>akka.remote.dot-netty.tcp.transport-class</c>.</summary>
    /// <param name="system">The node's actor system.</param>
    /// <param name="config">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    public GuardedTcpTransport(ActorSystem system, Config config)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(config);
        System = system;
        Config = config;
        _timeout = config.GetTimeSpan("connection-timeout", TimeSpan.FromSeconds(15));
        _shield = config.GetBoolean("enable-ssl") ? CreateShield(system) : null;
        try
        {
            _inner = (AkkaTransport)Activator.CreateInstance(Type.GetType(InnerClass, throwOnError: true)!, _shield ?? system, config)!;
        }
        catch
        {
            _ = _shield?.Terminate();
            throw;
        }
    }

    /// <inheritdoc/>
    public override string SchemeIdentifier => _inner.SchemeIdentifier;

    /// <inheritdoc/>
    public override long MaximumPayloadBytes => _inner.MaximumPayloadBytes;

    /// <inheritdoc/>
    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => _inner.Listen();

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => _inner.IsResponsibleFor(remote);

    /// <inheritdoc/>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        Task<AssociationHandle> connecting = _inner.Associate(remoteAddress);
        if (_shield is null)
        {
            return await connecting.ConfigureAwait(false);
        }

        try
        {
            return await connecting.WaitAsync(_timeout).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // A peer that takes the connection and never answers the handshake would keep this address waiting for ever.
            ILoggingAdapter log = Logging.GetLogger(System, this);
            _ = connecting.ContinueWith(late => late.Result.Disassociate("the handshake took too long", log), TaskContinuationOptions.OnlyOnRanToCompletion);
            throw new InvalidAssociationException($"No TLS handshake with {remoteAddress} within {_timeout.TotalSeconds:0.#} s");
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> Shutdown()
    {
        bool clean = await _inner.Shutdown().ConfigureAwait(false);
        if (_shield is not null)
        {
            await _shield.Terminate().ConfigureAwait(false);
        }

        return clean;
    }

    /// <inheritdoc/>
    public override Task<bool> ManagementCommand(object message) => _inner.ManagementCommand(message);

    private static ActorSystem CreateShield(ActorSystem system)
    {
        Config config = ConfigurationFactory.ParseString("""
            akka {
              actor.provider = local
              extensions = []
              loggers = []
              stdout-loglevel = OFF
              coordinated-shutdown {
                terminate-actor-system = off
                exit-clr = off
                run-by-clr-shutdown-hook = off
                run-by-actor-system-terminate = off
              }
            }
            """).WithFallback(system.Settings.Config);
        ActorSystemSetup setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        if (system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } certificates)
        {
            setup = setup.And(certificates.Value);
        }

        // The same name: the transport puts it into the addresses of connections.
        ActorSystem shield = ActorSystem.Create(system.Name, setup);
        IActorRef log = shield.ActorOf(Props.Create(() => new LogForwarder(system)), "log");
        shield.EventStream.Subscribe(log, typeof(LogEvent));
        return shield;
    }

    /// <summary>Brings what the transport logs into the node's log; each warning and error about one host at most once in ten minutes.</summary>
    private sealed class LogForwarder : ReceiveActor
    {
        private const int MaxHosts = 1000;
        private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);
        private readonly Dictionary<(string Format, string Host), TimeSpan> _told = [];

        public LogForwarder(ActorSystem system)
        {
            // That one shuts down nothing, and says that it does.
            Receive<LogEvent>(e => e.LogClass == typeof(CoordinatedShutdown), _ => { });
            Receive<LogEvent>(e => !IsRepeated(e), e => system.EventStream.Publish(e));
            Receive<LogEvent>(_ => { });
        }

        private bool IsRepeated(LogEvent e)
        {
            if (e is not (Warning or Error) || e.Message is not LogMessage message)
            {
                return false;
            }

            TimeSpan now = Context.System.Scheduler.MonotonicClock;
            (string, string) key = (message.Format, HostOf(message));
            if (_told.TryGetValue(key, out TimeSpan last) && now - last < Interval)
            {
                return true;
            }

            if (_told.Count >= MaxHosts)
            {
                _told.Clear();
            }

            _told[key] = now;
            return false;
        }

        // Without the port, which is another one for each connection that comes in.
        private static string HostOf(LogMessage message)
        {
            object? remote = message.Parameters().OfType<IPEndPoint>().LastOrDefault() ?? message.Parameters().FirstOrDefault();
            string text = remote?.ToString() ?? string.Empty;
            return text.LastIndexOf(':') is var port and > 0 ? text[..port] : text;
        }
    }
}
