using Akka.Actor;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Holder;

/// <summary>Passes the leader's wake-ups to this node's client.</summary>
internal sealed class WakeUpActor(Lazy<LockClient> client) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        if (message is not ReadCompleted wakeUp)
        {
            Unhandled(message);
        }
        else if (client.IsValueCreated)
        {
            client.Value.Wake(LockFormat.DecodeWakeUp(wakeUp.Result.ToArray()));
        }
    }
}
