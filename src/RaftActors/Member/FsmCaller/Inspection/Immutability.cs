using System.Collections;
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

    private readonly HashSet<(Type, bool)> _seen = [];

    /// <summary>False if commands may change the content of a field in place, or assign a static one. Also if that is not known.</summary>
    public static bool Covers(object machine) =>
        Known.GetOrAdd(machine.GetType(), static (_, machine) => Inspection.Attempt(() => Inspect(machine)), machine);

    private static bool Inspect(object machine)
    {
        ReachableCode commands = new HandlerCode(machine).Commands;
        return InstanceFieldsOf(machine.GetType()).Concat(commands.Fields.Where(static field => field.IsStatic))
            .All(field => new Immutability(commands).IsSafe(field));
    }

    private static IEnumerable<FieldInfo> InstanceFieldsOf(Type type) =>
        WithBases(type).SelectMany(static t => t.GetFields(Declared & ~BindingFlags.Static));

    private static bool IsWrapper(Type type) =>
        type is { IsNested: false, Namespace: "System.Collections.Immutable" or "System.Collections.Frozen" }
        || type.Name.StartsWith(nameof(ValueTuple), StringComparison.Ordinal) || Nullable.GetUnderlyingType(type) is not null
        || ShapeAnalysis.Definition(type) == typeof(KeyValuePair<,>);

    private bool IsSafe(FieldInfo field) =>
        !(field.IsStatic && commands.Writes(field)) && (IsImmutable(field.FieldType, isOptions: false) || IsLookupTable(field));

    // No other field can lead to it, because all of those are immutable.
    private bool IsLookupTable(FieldInfo field) => field.IsInitOnly && commands.Fields.Contains(field) && commands.OnlyLooksInto(field)
        && field.FieldType is var type && (type.IsArray
            ? IsImmutable(type.GetElementType()!, isOptions: false)
            : type.Namespace == "System.Collections.Generic" && type.IsAssignableTo(typeof(IEnumerable))
                && type.GenericTypeArguments.All(argument => IsImmutable(argument, isOptions: false)));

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
                : MachineFields.IsShareable(type) || type == typeof(Version) || type == typeof(IActorRef);
        }

        // A struct is copied with the field that holds it, so its own fields may be assignable. Behind an interface it is boxed.
        Type[] subtypes = [.. ApplicationTypes.SubtypesOf(type)];
        return !ApplicationTypes.HasGenericSubtypes(type) && (subtypes.Length > 0 || !type.IsAbstract)
            && HasImmutableFields(type, mayBeAssigned: type.IsValueType, isOptions)
            && subtypes.All(subtype => HasImmutableFields(subtype, mayBeAssigned: false, isOptions));
    }

    private bool HasImmutableFields(Type type, bool mayBeAssigned, bool isOptions) => InstanceFieldsOf(type).All(field =>
        (field.IsInitOnly || mayBeAssigned || (isOptions && !commands.Writes(field))) && IsImmutable(field.FieldType, isOptions));
}
