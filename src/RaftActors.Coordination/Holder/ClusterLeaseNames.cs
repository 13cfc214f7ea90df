using System.Globalization;
using Akka.Actor;
using Akka.Event;

namespace RaftActors.Coordination.Holder;

/// <summary>How Akka.Cluster.Tools and Akka.Cluster.Sharding name their leases, and how those with one name are told apart.</summary>
/// <remarks>
/// Akka's names lack the role, and join a shard's type and ID with a hyphen, which both may contain. What is missing becomes the lease's
/// <see cref="Table.LockTerms.Scope"/>, not a part of its name: a holder without a scope has the whole name, and excludes every scope.
/// </remarks>
internal static class ClusterLeaseNames
{
    public static bool IsSingleton(ActorSystem system, string name) =>
        name.StartsWith($"{system.Name}-singleton-", StringComparison.Ordinal);

    public static bool IsShard(ActorSystem system, string name) => name.StartsWith($"{system.Name}-shard-", StringComparison.Ordinal);

    /// <summary>The leases that its ancestors would hold if they were singleton managers or shards, from the nearest up.</summary>
    public static IEnumerable<(ActorPath Holder, string Name)> Above(ActorSystem system, ActorPath actor)
    {
        for (ActorPath? ancestor = actor.Parent; ancestor?.Parent is not null; ancestor = ancestor.Parent)
        {
            foreach (string name in NamesOf(system, ancestor))
            {
                yield return (ancestor, name);
            }
        }
    }

    /// <summary>The actor that runs on this thread, if it is a singleton manager or shard whose lease has this name.</summary>
    public static ActorPath? Caller(ActorSystem system, string name) =>
        ActorCell.GetCurrentSelfOrNoSender()?.Path is { } path && NamesOf(system, path).Contains(name) ? path : null;

    /// <summary>Tells, on any thread, whether the <see cref="Caller"/> still runs; null if there is none.</summary>
    public static Func<bool>? LifeOfCaller(ActorSystem system, string name) =>
        Caller(system, name) is not null && RunningActor.Cell is { } cell ? () => !cell.IsTerminated : null;

    /// <summary>Finds, on any thread, what the <see cref="Caller"/>'s lease guards: a manager's singleton, or a shard itself.</summary>
    public static Func<IActorRef?>? GuardedByCaller(ActorSystem system, string name) =>
        Caller(system, name) is null || RunningActor.Cell is not { } cell ? null
        : IsShard(system, name) ? () => cell.Self
        : () => AkkaSettings.FindSingleton(cell.Props, cell.GetChildren());

    /// <summary>Whatever cannot be found out is left out, which only makes the lease exclude more.</summary>
    public static string ScopeOfCaller(ActorSystem system, string name)
    {
        if (Caller(system, name) is not { } caller)
        {
            return "";
        }

        bool isAmbiguous = IsShard(system, name) && (TypeOf(caller) + Uri.UnescapeDataString(caller.Name)).Contains('-');
        string type = isAmbiguous ? string.Create(CultureInfo.InvariantCulture, $"{TypeOf(caller).Length}/") : "";

        string? role = RunningActor.Cell is { } cell ? AkkaSettings.RoleOf(cell.Props) : null;
        if (role is null)
        {
            LogLines.RoleUnknown(Logging.GetLogger(system, typeof(RaftLease)), name);
        }

        // Last, so that a singleton or shard that is given a role still excludes its predecessor without one.
        string scope = role is { Length: > 0 } ? $"{type}{Uri.EscapeDataString(role)}/" : type;
        return LockClient.WhyInvalid(scope) is null ? scope : type;
    }

    private static IEnumerable<string> NamesOf(ActorSystem system, ActorPath actor)
    {
        yield return $"{system.Name}-singleton-{actor}";

        // A shard is /system/{guardian}/{type}/{shard}.
        if (actor.Elements is ["system", _, _, _])
        {
            yield return $"{system.Name}-shard-{TypeOf(actor)}-{Uri.UnescapeDataString(actor.Name)}";
        }
    }

    private static string TypeOf(ActorPath shard) => Uri.UnescapeDataString(shard.Parent!.Name);

    /// <summary>Only a class that derives from an actor can see the context of the current thread.</summary>
    private abstract class RunningActor : UntypedActor
    {
        public static ActorCell? Cell => Context as ActorCell;
    }
}
