using Akka.Actor;
using RaftActors.Internal.Client.Published;

namespace RaftActors.Hosting.Leaders;

/// <summary>Reports each member on this node that starts or stops leading.</summary>
internal sealed class LeaderListener(Action<LeaderTerm.Changed> onChange) : UntypedActor
{
    /// <summary>No change after this call is missed. Stop the actor to unsubscribe.</summary>
    public static IActorRef Subscribe(ActorSystem system, Action<LeaderTerm.Changed> onChange)
    {
        IActorRef listener = ((ExtendedActorSystem)system).SystemActorOf(
            Props.Create(() => new LeaderListener(onChange)), $"raft-leader-listener-{Guid.NewGuid():N}");
        system.EventStream.Subscribe(listener, typeof(LeaderTerm.Changed));
        return listener;
    }

    protected override void OnReceive(object message)
    {
        if (message is LeaderTerm.Changed changed)
        {
            onChange(changed);
        }
    }
}
