using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Coordination.Holder;

namespace RaftActors.Coordination.Downing;

/// <summary>
/// Sees each singleton's manager and shard region of this node at its start, and stops those that have no lease: a node that is cut off
/// keeps running, so nothing else would stop their actors before the others take over. Thread-safe.
/// </summary>
internal sealed class ClusterActors(ActorSystem system, bool needsLeases) : ActorProducerPluginBase
{
    private const string Manager = "Akka.Cluster.Tools.Singleton.ClusterSingletonManager";
    private const string Region = "Akka.Cluster.Sharding.ShardRegion";

    private readonly ConcurrentDictionary<IActorRef, Props> _regions = new();
    private volatile RaftConfigurationException? _refusal;

    /// <summary>Why an actor was stopped; null if none was.</summary>
    public RaftConfigurationException? Refusal => _refusal;

    /// <summary>The shard regions and their proxies that run.</summary>
    public IReadOnlyDictionary<IActorRef, Props> Regions => _regions;

    /// <summary>A region has a factory for its entities.</summary>
    public static bool IsProxy(Props props) => props.Type.FullName == Region && !props.Arguments.OfType<Func<string, Props>>().Any();

    public override bool CanBeAppliedTo(Type actorType) => actorType.FullName is Manager or Region;

    public override void AfterIncarnated(ActorBase actor, IActorContext context)
    {
        if (needsLeases && !IsProxy(context.Props) && AkkaSettings.LacksLease(context.Props))
        {
            _refusal = new RaftConfigurationException(
                $"use-lease of {context.Self.Path.ToStringWithoutAddress()}",
                null,
                "must be set, or this singleton or its entities could run twice in a partition. Derive its settings from "
                + $"Create(system), or give them the lease \"{CoordinationSettings.Path}\"");
            LogLines.HasNoLease(Logging.GetLogger(system, typeof(RaftLease)), _refusal.Message);
            system.Stop(context.Self);
        }
        else if (actor.GetType().FullName == Region)
        {
            _regions[context.Self] = context.Props;
        }
    }

    /// <summary>Despite its name, Akka calls this when the actor ends or restarts.</summary>
    public override void BeforeIncarnated(ActorBase actor, IActorContext context) => _regions.TryRemove(context.Self, out _);
}
