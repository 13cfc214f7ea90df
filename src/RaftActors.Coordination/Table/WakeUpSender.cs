using Akka.Actor;
using Akka.Event;

namespace RaftActors.Coordination.Table;

/// <summary>Sends a <see cref="WakeUp"/> to a waiting node, usually over the connection that its requests have opened.</summary>
internal sealed class WakeUpSender(ActorSystem system)
{
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(RaftLocks));

    public void Send(WakeUp wakeUp, string owner)
    {
        try
        {
            ActorPath receiver = new RootActorPath(Address.Parse(owner)) / "system" / WakeUp.Receiver;

            // A node with only the role client receives nothing but the answers of the client protocol, and no actor selections.
            IActorRef node = ((ExtendedActorSystem)system).Provider.ResolveActorRef(receiver);
            node.Tell(new ReadCompleted(LockFormat.Encode(wakeUp), default), ActorRefs.NoSender);
        }
        catch (Exception e)
        {
            // The address comes from the log, and may be one of another transport. That must not stop the state machine.
            LogLines.WakeUpFailed(_log, owner, e.Message);
        }
    }
}
