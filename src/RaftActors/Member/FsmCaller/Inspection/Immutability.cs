using System.Collections.Concurrent;
using System.Data;
using System.Reflection;
using Akka.Actor;
using RaftActors.Internal.Values;
using static RaftActors.Internal.Members.FsmCaller.Inspection.ReachableCode;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Tells whether commands can change a state machine in any other way than by assigning its own fields.</summary>
/// <remarks>
/// Objects are judged by their declarations, because a library may set the properties of an object that no handler is seen to change.
/// </remarks>
internal sealed class Immutability(ReachableCode commands)
{
    // A generic type can expand without end.
    private const int MaxTypes = 2000;

    private static readonly ConcurrentDictionary<Type, bool> Known = new();

    private static readonly Type?[] Tables =
        [typeof(List<>), typeof(HashSet<>), typeof(SortedSet<>), typeof(Dictionary<,>), typeof(SortedDictionary<,>)];

    private readonly HashSet<(Type, bool)> _seen = [];

    /// <summary>False if commands may change the content of a field in place, or assign a static one. Also if that is not known.</summary>
    public static bool Covers(object machine) =>
        Known.GetOrAdd(machine.GetType(), static (_, machine) => Inspection.Attempt(() => Inspect(machine)), machine);

    private static bool Inspect(object machine)
    {
        ReachableCode commands = new HandlerCode(machine).Commands;
        return !commands.Calls(ChangesWhatIsReadOnly) && InstanceFields.Of(machine.GetType())
            .Concat(commands.Fields.Where(static field => field.IsStatic)).All(field => new Immutability(commands).IsSafe(field));
    }

    private static bool ChangesWhatIsReadOnly(MethodBase method) =>
        (method.Name is "AsArray" or "AsMemory" && method.DeclaringType?.Name == "ImmutableCollectionsMarshal")
        || (method.Name is "SetValue" && method.DeclaringType?.Namespace == "System.Reflection");

    private static bool IsWrapper(Type type) =>
        type is { IsNested: false, Namespace: "System.Collections.Immutable" or "System.Collections.Frozen" }
        || type.Name.StartsWith(nameof(ValueTuple), StringComparison.Ordinal) || Nullable.GetUnderlyingType(type) is not null
        || ShapeAnalysis.Definition(type) == typeof(KeyValuePair<,>);

    private bool IsSafe(FieldInfo field) =>
        !(field.IsStatic && commands.Writes(field)) && (IsImmutable(field.FieldType, isOptions: false) || IsLookupTable(field));

    // An instance field gets no such exception: calls through `dynamic` or reflection are not seen, and could change the state there.
    private bool IsLookupTable(FieldInfo field) => field is { IsStatic: true, IsInitOnly: true } && commands.OnlyLooksInto(field)
        && field.FieldType is var type && (type.IsArray
            ? IsImmutable(type.GetElementType()!, isOptions: false)
            : Tables.Contains(ShapeAnalysis.Definition(type))
                && type.GenericTypeArguments.All(item => IsImmutable(item, isOptions: false)));

    /// <param name="type">A declared type.</param>
    /// <param name="isOptions">It is bound to the configuration. Its setters count only if commands use them.</param>
    private bool IsImmutable(Type type, bool isOptions)
    {
        if (!_seen.Add((type, isOptions)))
        {
            return true;
        }

        if (_seen.Count > MaxTypes || type.HasElementType || type.ContainsGenericParameters || type.IsAssignableTo(typeof(IDbConnection)))
        {
            return false;
        }

        if (type.IsEnum || !IsOfApplication(type))
        {
            bool holdsOptions = type.Namespace == "Microsoft.Extensions.Options";
            return holdsOptions || IsWrapper(type)
                ? type.GenericTypeArguments.All(argument => IsImmutable(argument, isOptions || holdsOptions))
                : MachineFields.IsShareable(type) || type == typeof(Version) || type == typeof(IActorRef) || type == typeof(Lock);
        }

        // A struct is copied with the field that holds it, so its own fields may be assignable. Behind an interface it is boxed.
        Type[] subtypes = [.. ApplicationTypes.SubtypesOf(type)];
        return !ApplicationTypes.HasGenericSubtypes(type) && (subtypes.Length > 0 || !type.IsAbstract)
            && HasImmutableFields(type, mayBeAssigned: type.IsValueType, isOptions)
            && subtypes.All(subtype => HasImmutableFields(subtype, mayBeAssigned: false, isOptions));
    }

    private bool HasImmutableFields(Type type, bool mayBeAssigned, bool isOptions) => InstanceFields.Of(type).All(field =>
        (field.IsInitOnly || mayBeAssigned || (isOptions && !commands.Writes(field))) && IsImmutable(field.FieldType, isOptions));
}
