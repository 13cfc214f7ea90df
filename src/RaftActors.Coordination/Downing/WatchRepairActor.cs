using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Event;
using Akka.Remote;

namespace RaftActors.Coordination.Downing;

/// <summary>Tells this node's shard regions and singleton proxies when the remote actor that they watch has been replaced.</summary>
/// <remarks>
/// Akka.Remote drops its system messages after a failed attempt to connect, also the notification that a watched actor has stopped. A
/// coordinator or singleton that loses its lease in a partition restarts on the same node, so no change of the members follows either.
/// Its watchers would send to the stopped instance forever.
/// </remarks>
internal sealed class WatchRepairActor : UntypedActor, IWithTimers
{
    public const string Name = "raft-watches";

    // Akka copies all remote watches for each check. So checks are frequent only for a while after a new connection.
    private const int TicksPerMinute = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1) / TicksPerMinute;
    private static readonly Tick Next = new();

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private IActorRef? _remoteWatcher;
    private IActorRef[] _watched = [];
    private int _round;
    private int _ticksSinceConnection;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociatedEvent));
        Timers.StartPeriodicTimer(Next, Next, Interval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case AssociatedEvent:
                _ticksSinceConnection = 0;
                break;
            case Tick when ++_ticksSinceConnection < TicksPerMinute || _ticksSinceConnection % TicksPerMinute == 0:
                Context.ActorSelection("/system/remote-watcher").Tell(RemoteWatcher.Stats.Empty, Self);
                break;
            case RemoteWatcher.Stats watches:
                (_remoteWatcher, _round) = (Sender, _round + 1);
                _watched = [.. watches.WatchingRefs.Where(w => ClusterActors.IsRouter(w.Item2)).Select(w => w.Item1).Distinct()];
                Array.ForEach(_watched, actor => Context.ActorSelection(actor.Path).Tell(new Identify(_round), Self));
                break;

            // Only a successor proves the end: dead letters answer without a subject too, and an earlier answer may name a predecessor.
            case ActorIdentity { Subject.Path: var present, MessageId: int round } when round == _round:
                foreach (IActorRef stopped in _watched.Where(actor => actor.Path.Equals(present) && actor.Path.Uid != present.Uid))
                {
                    LogLines.WatchRepaired(_log, $"{stopped.Path}");
                    (_remoteWatcher as IInternalActorRef)?.SendSystemMessage(
                        new DeathWatchNotification(stopped, existenceConfirmed: true, addressTerminated: false));
                }

                break;
        }
    }

    private sealed record Tick : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
