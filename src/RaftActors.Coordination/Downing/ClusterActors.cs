using Akka.Actor;
using Akka.Event;
using RaftActors.Coordination.Holder;

namespace RaftActors.Coordination.Downing;

/// <summary>
/// Finds the singleton managers and shard regions of this node, and stops those that have no lease: a node that is cut off keeps running,
/// so nothing else would stop their actors before the others take over. Thread-safe.
/// </summary>
/// <remarks>It walks the actor tree. An actor producer plugin cannot be registered safely while Akka starts its own actors.</remarks>
internal sealed class ClusterActors(ExtendedActorSystem system, bool needsLeases)
{
    private const string Manager = "Akka.Cluster.Tools.Singleton.ClusterSingletonManager";
    private const string Region = "Akka.Cluster.Sharding.ShardRegion";
    private const string SingletonProxy = "Akka.Cluster.Tools.Singleton.ClusterSingletonProxy";

    private static readonly TimeSpan CheckEvery = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckUrgentlyEvery = TimeSpan.FromSeconds(1);

    private volatile RaftConfigurationException? _refusal;
    private Task _check = Task.CompletedTask;
    private TimeSpan _checkedAt;

    /// <summary>Why an actor was stopped; null if none was.</summary>
    public RaftConfigurationException? Refusal => _refusal;

    /// <summary>The shard regions and their proxies that run.</summary>
    public IEnumerable<(IActorRef Actor, Props Props)> Regions => Below(system.SystemGuardian).Where(a => a.Props.Type.FullName == Region);

    /// <summary>The shard coordinators that run, or rather their supervisors.</summary>
    public IEnumerable<IActorRef> Coordinators => Below(system.SystemGuardian)
        .Where(a => a.Props.Type.FullName == Manager && a.Actor.Path.Name.EndsWith("Coordinator", StringComparison.Ordinal))
        .Select(a => AkkaSettings.FindSingleton(a.Props, ((ActorRefWithCell)a.Actor).Children))
        .OfType<IActorRef>();

    /// <summary>Whether it is a shard region or the proxy of a singleton, which remember where they send their messages.</summary>
    public static bool IsRouter(IActorRef actor) => actor is ActorRefWithCell { Underlying.Props.Type.FullName: Region or SingletonProxy };

    /// <summary>Checks in the background, because an application may have millions of actors. To be called by one actor.</summary>
    public void CheckIfDue(TimeSpan now, bool isUrgent)
    {
        if (_check.IsCompleted && now - _checkedAt >= (isUrgent ? CheckUrgentlyEvery : CheckEvery))
        {
            (_checkedAt, _check) = (now, Task.Run(Check));
        }
    }

    public void Check()
    {
        foreach ((IActorRef actor, Props props) in needsLeases ? Below(system.SystemGuardian).Concat(Below(system.Guardian)) : [])
        {
            if (!IsProxy(props) && AkkaSettings.LacksLease(props))
            {
                _refusal = new RaftConfigurationException(
                    $"use-lease of {actor.Path.ToStringWithoutAddress()}",
                    null,
                    "must be set, or this singleton or its entities could run twice in a partition. Derive its settings from "
                    + $"Create(system), or give them the lease \"{CoordinationSettings.Path}\"");
                LogLines.HasNoLease(Logging.GetLogger(system, typeof(RaftLease)), _refusal.Message);
                system.Stop(actor);
            }
        }
    }

    // A region has a factory for its entities.
    private static bool IsProxy(Props props) => props.Type.FullName == Region && !props.Arguments.OfType<Func<string, Props>>().Any();

    /// <summary>It does not descend into those that it finds. An actor that has just ended has no <see cref="Props"/> any more.</summary>
    private static IEnumerable<(IActorRef Actor, Props Props)> Below(IActorRef parent) =>
        ((parent as ActorRefWithCell)?.Children ?? []).OfType<ActorRefWithCell>().SelectMany(child =>
            child.Underlying.Props is { Type.FullName: Manager or Region } props ? [(child, props)] : Below(child));
}
