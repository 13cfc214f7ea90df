using System.Reflection;
using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Remote;

namespace RaftActors.Hosting.Starting;

/// <summary>Makes the creation of an actor system fail with the transport's own exception, such as that of a port in use.</summary>
/// <remarks>
/// Akka.Remote wraps it in up to five <see cref="AggregateException"/>s, and Akka.Hosting creates the system wherever it is first injected,
/// so there is no place to catch it. But Akka.Remote publishes the failure on the creating thread just before it throws, and an exception
/// of a subscriber takes its place.
/// </remarks>
internal sealed class RemotingStart(ExtendedActorSystem system) : MinimalActorRef
{
    public override ActorPath Path { get; } = system.Provider.TempPath();

    public override IActorRefProvider Provider => system.Provider;

    /// <summary>Call it before remoting starts.</summary>
    public static void Watch(ExtendedActorSystem system) =>
        system.EventStream.Subscribe(new RemotingStart(system), typeof(RemotingLifecycleEvent));

    protected override void TellInternal(object message, IActorRef sender)
    {
        // The first event says that remoting listens, or why it does not.
        system.EventStream.Unsubscribe(this);
        if (message is RemotingErrorEvent { Cause: { Message: "Startup failed", InnerException: AggregateException wrapped } })
        {
            ExceptionDispatchInfo.Throw(Unwrap(wrapped));
        }
    }

    private static Exception Unwrap(Exception e) =>
        e is AggregateException { InnerExceptions.Count: 1 } or TargetInvocationException { InnerException: not null }
            ? Unwrap(e.InnerException!)
            : e;
}
