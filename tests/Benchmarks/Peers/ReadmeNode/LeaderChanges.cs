using Akka.Actor;
using RaftActors;

namespace Peers;

/// <summary>Counts how often a member in this process has become the leader of its stream, by an election or a transfer.</summary>
internal static class LeaderChanges
{
    private static long _count;

    public static long Count => Interlocked.Read(ref _count);

    public static void Watch(ActorSystem system) =>
        system.EventStream.Subscribe(system.ActorOf(Props.Create<Listener>(), "leader-changes"), typeof(StreamLeaderChanged));

    private sealed class Listener : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is StreamLeaderChanged change && change.Leader == change.Node)
            {
                Interlocked.Increment(ref _count);
            }
        }
    }
}
