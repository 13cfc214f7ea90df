using Akka.Actor;

namespace RaftActors.Coordination.Holder;

/// <summary>The public settings in the <see cref="Props"/> of a singleton's manager, a shard region or a shard.</summary>
/// <remarks>They are read by name, because this package depends neither on Akka.Cluster.Tools nor on sharding.</remarks>
internal static class AkkaSettings
{
    /// <summary>Empty if the actor has no role, and null if its settings cannot be found.</summary>
    public static string? RoleOf(Props props) => TryRead(props, "Role", out object? role) ? $"{role}" : null;

    /// <summary>Finds the singleton among a manager's children. Null if it does not run there, or if the actor is no manager.</summary>
    public static IActorRef? FindSingleton(Props manager, IEnumerable<IActorRef> children) =>
        TryRead(manager, "SingletonName", out object? name) ? children.FirstOrDefault(child => child.Path.Name.Equals(name)) : null;

    /// <summary>False if the settings cannot be found.</summary>
    public static bool LacksLease(Props props) => TryRead(props, "LeaseSettings", out object? lease) && lease is null;

    private static bool TryRead(Props props, string name, out object? value)
    {
        object? settings =
            props.Arguments?.FirstOrDefault(a => a?.GetType().Name is "ClusterSingletonManagerSettings" or "ClusterShardingSettings");
        (bool isFound, value) = settings?.GetType().GetProperty(name) is { } property ? (true, property.GetValue(settings))
            : settings?.GetType().GetField(name) is { } member ? (true, member.GetValue(settings))
            : (false, null);
        return isFound;
    }
}
