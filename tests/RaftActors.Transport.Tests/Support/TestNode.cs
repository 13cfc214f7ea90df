using System.Threading.Channels;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using RaftActors.Tests.Shared;

namespace RaftActors.Transport.Tests.Support;

/// <summary>An actor system of an <see cref="InProcessCluster"/>, with an actor that sends back what it gets.</summary>
internal sealed class TestNode : IAsyncDisposable
{
    public static readonly TimeSpan Long = Poll.Limit;

    private readonly InProcessCluster _host;
    private readonly Channel<object> _events = Channel.CreateUnbounded<object>();

    private TestNode(InProcessCluster host, ActorSystem system)
    {
        (_host, System) = (host, system);
        Address = Provider.DefaultAddress;
        IActorRef listener = system.ActorOf(Props.Create(() => new Listener(_events.Writer)));
        foreach (Type type in new[] { typeof(LogEvent), typeof(RemotingLifecycleEvent) })
        {
            system.EventStream.Subscribe(listener, type);
        }

        system.ActorOf(Props.Create<Echo>(), "echo");
    }

    public ActorSystem System { get; }

    public IRemoteActorRefProvider Provider => (IRemoteActorRefProvider)((ExtendedActorSystem)System).Provider;

    public Address Address { get; }

    /// <param name="at">Another node, whose port it takes.</param>
    /// <param name="setup">As for <see cref="InProcessCluster.StartSystem"/>.</param>
    public static TestNode Start(
        string settings = "", TestNode? at = null, bool dotNetty = false, Func<Config, ActorSystemSetup>? setup = null)
    {
        InProcessCluster host = new(1);
        Config config = ConfigurationFactory.ParseString(settings).WithFallback(
            $"akka.remote {{ retry-gate-closed-for = 100 ms, dot-netty.tcp.port = {at?.Address.Port ?? host.Port(1)} }}");
        return new TestNode(host, host.StartSystem(1, dotNetty ? config : RaftTransport.Config.WithFallback(config), setup));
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

    public async ValueTask DisposeAsync() => await _host.DisposeAsync().AsTask().WaitAsync(Long);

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
