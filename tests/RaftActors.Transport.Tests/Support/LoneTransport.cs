using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Connections;

namespace RaftActors.Transport.Tests.Support;

/// <summary>The transport alone, without Akka.Remote above it.</summary>
internal sealed class LoneTransport : IAssociationEventListener, IAsyncDisposable
{
    private readonly ActorSystem _system;
    private readonly Channel<Connection> _accepted = Channel.CreateUnbounded<Connection>();

    private LoneTransport(string settings, string akka)
    {
        _system = ActorSystem.Create("alone", $"akka {{ loggers = [], stdout-loglevel = OFF\n{akka} }}");
        _system.EventStream.Subscribe(new LogReader(Log, _system), typeof(LogEvent));
        TestLog.Current.Watch("transport", _system);
        try
        {
            Transport = new TcpTransport(_system, ConfigurationFactory.ParseString("hostname = \"127.0.0.1\", port = 0\n" + settings));
        }
        catch (ConfigurationException)
        {
            _system.Dispose();
            throw;
        }
    }

    public ActorSystem System => _system;

    public ConcurrentQueue<LogEvent> Log { get; } = new();

    public TcpTransport Transport { get; }

    public Address Address { get; private set; } = Address.AllSystems;

    public static async Task<LoneTransport> StartAsync(string settings = "", string akka = "")
    {
        LoneTransport transport = new(settings, akka);
        (transport.Address, TaskCompletionSource<IAssociationEventListener> listener) = await transport.Transport.Listen();
        listener.SetResult(transport);
        return transport;
    }

    public void Notify(IAssociationEvent ev) => _accepted.Writer.TryWrite((Connection)((InboundAssociation)ev).Association);

    public async Task<Connection> AcceptedAsync() => await _accepted.Reader.ReadAsync().AsTask().WaitAsync(TestNode.Long);

    public async Task<Connection> ConnectAsync(Address address) => (Connection)await Transport.Associate(address).WaitAsync(TestNode.Long);

    /// <summary>Opens a connection by host name, sends a frame each way, and returns the other side's subject.</summary>
    public async Task<string> GreetAsync(LoneTransport other)
    {
        Connection dialled = await ConnectAsync(other.Address.WithHost("localhost"));
        Connection accepted = await other.AcceptedAsync();
        (Received here, Received there) = (new(dialled), new(accepted));
        Assert.True(dialled.Write(ByteString.CopyFrom(1)) && accepted.Write(ByteString.CopyFrom(2)));
        Assert.Equal((1, 2), (Assert.Single(await there.FrameAsync()), Assert.Single(await here.FrameAsync())));
        string subject = ((X509Certificate2)((IServiceProvider)dialled).GetService(typeof(X509Certificate2))!).Subject;
        await Task.WhenAll(dialled.LeaveAsync(), accepted.LeaveAsync());
        return subject;
    }

    /// <summary>Waits until something is logged with this text, and returns the whole of it.</summary>
    public async Task<string> LoggedAsync(string text) => (await Poll.UntilAsync(
        () => Task.FromResult(Log.Select(e => $"{e.Message}").FirstOrDefault(line => line.Contains(text, StringComparison.Ordinal))),
        line => line is not null,
        what: text))!;

    /// <summary>A peer that is nothing but a socket.</summary>
    public async Task<Socket> ConnectSocketAsync()
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, Address.Port!.Value);
        return socket;
    }

    public async ValueTask DisposeAsync()
    {
        await Transport.Shutdown().WaitAsync(TestNode.Long);
        await _system.Terminate().WaitAsync(TestNode.Long);
        _system.Dispose();
    }

    // No actor, so that a line is there when the call that logs it has returned.
    private sealed class LogReader(ConcurrentQueue<LogEvent> log, ActorSystem system) : MinimalActorRef
    {
        public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "log-reader";

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is LogEvent line)
            {
                log.Enqueue(line);
            }
        }
    }
}
