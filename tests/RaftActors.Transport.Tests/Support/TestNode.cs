using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using RaftActors.Tests.Shared;

namespace RaftActors.Transport.Tests.Support;

/// <summary>An actor system with remoting on 127.0.0.1, an actor that sends back what it gets, and its log.</summary>
internal sealed class TestNode : IAsyncDisposable
{
    public static readonly TimeSpan Long = Poll.Limit;

    private readonly Channel<object> _events = Channel.CreateUnbounded<object>();

    private TestNode(ActorSystem system)
    {
        System = system;
        Address = Provider.DefaultAddress;
        IActorRef listener = system.ActorOf(Props.Create(() => new Listener(_events.Writer)));
        foreach (Type type in new[] { typeof(LogEvent), typeof(RemotingLifecycleEvent) })
        {
            system.EventStream.Subscribe(listener, type);
        }

        TestLog.Current.Watch($"port {Address.Port}", system);
        system.ActorOf(Props.Create<Echo>(), "echo");
    }

    public ActorSystem System { get; }

    public IRemoteActorRefProvider Provider => (IRemoteActorRefProvider)((ExtendedActorSystem)System).Provider;

    public Address Address { get; }

    public static TestNode Start(string settings = "", int port = 0, bool dotNetty = false)
    {
        Config config = ConfigurationFactory.ParseString(settings).WithFallback(ConfigurationFactory.ParseString($$"""
            akka {
              loglevel = INFO
              stdout-loglevel = OFF
              loggers = []
              actor.provider = remote
              remote {
                retry-gate-closed-for = 100 ms
                dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
              }
            }
            """));
        return new TestNode(ActorSystem.Create("test", dotNetty ? config : RaftTransport.Config.WithFallback(config)));
    }

    public ActorSelection EchoOf(TestNode other) => System.ActorSelection(new RootActorPath(other.Address) / "user" / "echo");

    /// <summary>Sends a message there and back until an answer comes: it may be lost with an earlier connection.</summary>
    public Task<T> AskAsync<T>(TestNode other, T message) =>
        Poll.RetryAsync(() => EchoOf(other).Ask<T>(message, TimeSpan.FromSeconds(2)), e => e is AskTimeoutException);

    /// <summary>Waits until something is logged with this text, and answers the whole of it.</summary>
    public Task<string> LoggedAsync(string text) =>
        SeenAsync(e => e is LogEvent log && log.Message.ToString() is { } said && said.Contains(text, StringComparison.Ordinal)
            ? said
            : null);

    public Task<T> SeenAsync<T>()
        where T : class => SeenAsync(e => e as T);

    public async ValueTask DisposeAsync()
    {
        await System.Terminate().WaitAsync(Long);
        System.Dispose();
    }

    private async Task<T> SeenAsync<T>(Func<object, T?> choose)
        where T : class
    {
        using CancellationTokenSource timeout = new(Long);
        while (true)
        {
            if (choose(await _events.Reader.ReadAsync(timeout.Token)) is { } found)
            {
                return found;
            }
        }
    }

    private sealed class Echo : ReceiveActor
    {
        public Echo() => ReceiveAny(message => Sender.Tell(message));
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(ChannelWriter<object> events) => ReceiveAny(e => events.TryWrite(e));
    }
}
