using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Newtonsoft.Json;

namespace RaftActors.Internal.Values.Legacy;

/// <summary>
/// Release 0.2.0 restored public members only, so its programs keep loggers, delegates and the like in other fields without marking them.
/// Such a field is excluded as if it were marked, with a warning.
/// </summary>
internal static class UnmarkedMembers
{
    private const BindingFlags Public = BindingFlags.Instance | BindingFlags.Public;
    private const BindingFlags Any = Public | BindingFlags.NonPublic;

    public static bool IsSkipped(StoredMember member)
    {
        Type owner = member.Field.DeclaringType!, type = member.Field.FieldType;
        return !ApplicationTypes.IsFramework(owner.Assembly) && (IsLogger(type) || IsHelper(type) || HoldsNoData(type))
            && !IsInOldFormat(member) && !member.Attributes<JsonConverterAttribute>().Any() && (IsLogger(type) || !HasStandIn(owner));
    }

    /// <summary>True for what is plainly not state. A <see cref="Random"/> or a <see cref="Type"/>, for example, may be.</summary>
    public static bool IsPlumbing(Type type) => IsLogger(type) || IsHelper(type)
        || ApplicationTypes.Flatten(type).Any(t => t.IsAssignableTo(typeof(Delegate)) || t == typeof(Lazy<>));

    /// <summary>Whether Akka's JSON serializer both wrote and read the member.</summary>
    public static bool IsInOldFormat(StoredMember member)
    {
        if (member.Attributes<JsonPropertyAttribute>().Any() || member.Attributes<DataMemberAttribute>().Any())
        {
            return true;
        }

        FieldInfo field = member.Field;
        return field.IsPublic
            ? !field.IsInitOnly || IsParameter(field.DeclaringType!, member.Name)
            : member.Property is { GetMethod.IsPublic: true } property && field.FieldType.IsAssignableTo(property.PropertyType)
                && IsRestored(property);
    }

    // The declared type is an interface, so it would pass the check at the start, and each value would then be refused.
    private static bool IsLogger(Type type) => type == typeof(IServiceProvider)
        || (IsNamedLikeALogger(type)
            && (ApplicationTypes.IsFramework(type.Assembly) || type.Namespace?.Split('.')[0] is "Serilog" or "NLog" or "log4net"));

    private static bool IsNamedLikeALogger(Type type) => TypeNames.WithoutArity(type.Name) is var name
        && (name.EndsWith("Logger", StringComparison.Ordinal) || name is "ILog" or "ILoggerFactory" or "ILoggingAdapter");

    // A class of the application that only wraps such things. Its owner's constructor can recreate it; its own would get nulls.
    private static bool IsHelper(Type type)
    {
        if (!type.IsClass || type.IsArray || ApplicationTypes.IsFramework(type.Assembly) || type.IsDefined(typeof(JsonConverterAttribute)))
        {
            return false;
        }

        List<StoredMember> members = StoredMember.Of(type);
        int wrapped = members.Count(m => (IsLogger(m.Field.FieldType) || HoldsNoData(m.Field.FieldType)) && !m.IsMarked
            && !m.Attributes<JsonConverterAttribute>().Any());
        return wrapped > 0 && (wrapped == members.Count || IsNamedLikeALogger(type));
    }

    // It avoids the shapes of own types, which may be under analysis.
    private static bool HoldsNoData(Type type)
    {
        if (type.IsPointer || type.IsFunctionPointer || type.IsAssignableTo(typeof(Delegate)))
        {
            return true;
        }

        return type.IsArray
            ? HoldsNoData(type.GetElementType()!)
            : ApplicationTypes.IsFramework(type.Assembly) && (type.GenericTypeArguments.Any(HoldsNoData)
                || (Nullable.GetUnderlyingType(type) is null && Shape.Of(type) is RefusedShape));
    }

    // A hand-written property without a field of its own may keep its value in the field in question, which is then data.
    private static bool HasStandIn(Type owner) => owner.GetProperties(Public).Any(property =>
        property.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false && property.GetIndexParameters().Length == 0
        && !ApplicationTypes.IsFramework(property.DeclaringType!.Assembly) && !property.IsDefined(typeof(JsonIgnoreAttribute))
        && IsRestored(property)
        && !property.DeclaringType.GetFields(Any).Any(f => HaveOneName(f.Name, property.Name) && !HoldsNoData(f.FieldType)));

    private static bool IsRestored(PropertyInfo property) => property.CanWrite || IsParameter(property.ReflectedType!, property.Name);

    private static bool IsParameter(Type owner, string name) =>
        owner.GetConstructors(Any).SelectMany(c => c.GetParameters()).Any(p => HaveOneName(p.Name ?? string.Empty, name));

    private static bool HaveOneName(string first, string second) =>
        string.Equals(StoredMember.NameOf(first), StoredMember.NameOf(second), StringComparison.OrdinalIgnoreCase);
}
