using System.Collections.Concurrent;
using System.Reflection;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Subscribers of events are not stored. That is right for those outside a state, but where one part of a state subscribes to another,
/// a restored copy would behave differently.
/// </summary>
internal static class Subscriptions
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Events = new();

    /// <summary>The event of each subscription that one of these instances has to another.</summary>
    public static List<FieldInfo> Among(IReadOnlySet<object> instances)
    {
        List<(FieldInfo, Delegate)> all = [];
        foreach (object instance in instances)
        {
            foreach (FieldInfo field in EventsOf(instance.GetType()))
            {
                all.AddRange(field.GetValue(instance) is Delegate handlers ? [(field, handlers)] : []);
            }
        }

        return Among(all, instances);
    }

    /// <summary>The same, for the subscribers that the instances had earlier.</summary>
    public static List<FieldInfo> Among(List<(FieldInfo Event, Delegate Handlers)> all, IReadOnlySet<object> instances) =>
        [.. all.SelectMany(one => one.Handlers.GetInvocationList().Where(h => Reaches(h.Target, instances)).Select(_ => one.Event))];

    /// <summary>Null if the copy has all subscriptions of the original.</summary>
    public static string? Lost(List<FieldInfo> original, List<FieldInfo> copy) =>
        original.Distinct().FirstOrDefault(e => copy.Count(e.Equals) < original.Count(e.Equals)) is { } lost
            ? $"one of its objects subscribes to the event {TypeNames.Display(lost.DeclaringType!)}.{lost.Name}, and subscribers are not "
                + "stored. Call the subscriber directly; or subscribe again in Load, and mark the event with [field: NonSerialized]."
            : null;

    public static FieldInfo[] EventsOf(Type type) => Events.GetOrAdd(type, FindEvents);

    private static FieldInfo[] FindEvents(Type? type) => type is null ? [] :
    [
        .. type.GetFields(Own).Where(f => type.GetEvent(f.Name, Own) is not null
            && (ApplicationTypes.IsFramework(type.Assembly) || !f.IsDefined(typeof(NonSerializedAttribute)))),
        .. FindEvents(type.BaseType),
    ];

    // A lambda that captures variables is a method of a generated class, which refers to the object that wrote it.
    private static bool Reaches(object? target, IReadOnlySet<object> instances) => target is not null
        && (instances.Contains(target) || (target.GetType().Name.StartsWith('<')
            && target.GetType().GetFields(Own).Any(f => f.Name.EndsWith("__this", StringComparison.Ordinal)
                && f.GetValue(target) is { } owner && instances.Contains(owner))));
}
