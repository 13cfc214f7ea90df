using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Imposes quarantines, and checks what they mean for the application. Each system has a <see cref="Site.Echo"/>.</summary>
internal static class Quarantines
{
    public static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    /// <summary>Returns an actor of the other system that has answered just before.</summary>
    public static async Task<IActorRef> ConnectAsync(ActorSystem from, ActorSystem to)
    {
        Recorder heard = new(from);
        await Poll.UntilAsync(() =>
        {
            Site.EchoOf(from, to).Tell(new Identify(null), heard.Actor);
            return heard.All<ActorIdentity>().Any(identity => identity.Subject is not null);
        });
        return heard.All<ActorIdentity>().First(identity => identity.Subject is not null).Subject;
    }

    /// <summary>As Akka.Remote's death watch and Akka.Cluster do it.</summary>
    public static void Impose(ActorSystem by, ActorSystem on) =>
        ((IRemoteActorRefProvider)((ExtendedActorSystem)by).Provider).Quarantine(AddressOf(on), AddressUidExtension.Uid(on));

    /// <summary>Returns when Akka.Remote has announced it.</summary>
    public static Task ImposeAsync(ActorSystem by, ActorSystem on)
    {
        Recorder events = new(by, typeof(QuarantinedEvent));
        return Poll.UntilAsync(() =>
        {
            Impose(by, on);
            return events.All<QuarantinedEvent>().Any(e => e.Address == AddressOf(on));
        });
    }

    /// <summary>A message becomes a dead letter, a lookup finds nobody, and a new watch ends at once.</summary>
    public static async Task AssertCutAsync(ActorSystem from, ActorSystem to, IActorRef echo)
    {
        Recorder heard = new(from, typeof(DeadLetter));
        string message = $"{Guid.NewGuid()}";
        echo.Tell(message, heard.Actor);
        Site.EchoOf(from, to).Tell(new Identify(null), heard.Actor);
        heard.Actor.Tell(echo);

        await Poll.UntilAsync(() => heard.All<DeadLetter>().Any(letter => message.Equals(letter.Message)));
        await Poll.UntilAsync(() => heard.All<ActorIdentity>().Any() && heard.All<Terminated>().Any());
        Assert.False(heard.All<Terminated>().Single().AddressTerminated, "It has waited for the failure detector.");
        Assert.Null(heard.All<ActorIdentity>().Single().Subject);
        Assert.Empty(heard.All<string>());
    }

    /// <summary>Keeps the messages and events that it gets, and watches the actors that it is sent.</summary>
    public sealed class Recorder
    {
        private readonly ConcurrentQueue<object> _messages = new();

        public Recorder(ActorSystem system, params Type[] events)
        {
            Actor = system.ActorOf(Props.Create(() => new Inbox(_messages)));
            Array.ForEach(events, type => system.EventStream.Subscribe(Actor, type));
        }

        public IActorRef Actor { get; }

        public IEnumerable<T> All<T>() => _messages.OfType<T>();

        private sealed class Inbox(ConcurrentQueue<object> messages) : UntypedActor
        {
            protected override void OnReceive(object message) =>
                messages.Enqueue(message is IActorRef other ? Context.Watch(other) : message);
        }
    }
}
