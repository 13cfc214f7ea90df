using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Newtonsoft.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A field of a class or struct. Its stored name survives the usual refactorings: the property <c>Seats</c>, the field <c>_seats</c> and
/// the primary constructor parameter <c>seats</c> are all "Seats".
/// </summary>
internal sealed class StoredMember
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private StoredMember(FieldInfo field)
    {
        Field = field;
        Name = NameOf(field.Name);
        Type owner = field.DeclaringType!;
        Property = owner.GetProperties(Own).FirstOrDefault(p => string.Equals(NameOf(p.Name), Name, StringComparison.Ordinal));

        // On a positional record, an attribute without a target lands on the constructor's parameter.
        ParameterInfo[] parameters =
        [
            .. owner.GetConstructors(Own).SelectMany(c => c.GetParameters())
                .Where(p => string.Equals(NameOf(p.Name ?? string.Empty), Name, StringComparison.Ordinal)),
        ];
        IEnumerable<FormerNameAttribute> onParameters = parameters.SelectMany(p => p.GetCustomAttributes<FormerNameAttribute>());
        IsAddedLater = Attributes<AddedLaterAttribute>().Any() || Array.Exists(parameters, p => p.IsDefined(typeof(AddedLaterAttribute)));
        string[] declared = [.. Attributes<FormerNameAttribute>().Concat(onParameters).Select(a => a.Name)];
        FormerNames = [.. declared, .. Attributes<JsonPropertyAttribute>().Select(a => a.PropertyName).OfType<string>()];
        RenamedFrom = declared.Select(NameOf).FirstOrDefault();
    }

    public FieldInfo Field { get; }

    public PropertyInfo? Property { get; }

    public string Name { get; private set; }

    public string[] FormerNames { get; }

    /// <summary>The stored name of its first <see cref="FormerNameAttribute"/>.</summary>
    public string? RenamedFrom { get; }

    /// <summary>It has an <see cref="AddedLaterAttribute"/>.</summary>
    public bool IsAddedLater { get; }

    public Shape Shape => field ??=
        JsonNetShape.Find(Field.FieldType, (MemberInfo?)Property ?? Field) is { } converted && !IsStorable(Field.FieldType)
            ? converted
            : Shape.Of(Field.FieldType);

    public bool IsIgnored => IsMarked || UnmarkedMembers.IsSkipped(this);

    /// <summary>True if the application has excluded the member. Subscribers of an event are never part of the data.</summary>
    public bool IsMarked
    {
        get
        {
            Type owner = Field.DeclaringType!;
            if (Field.IsDefined(typeof(NonSerializedAttribute)) || owner.GetEvent(Field.Name, Own) is not null)
            {
                return true;
            }

            if (Attributes<JsonIgnoreAttribute>().Any() || Attributes<IgnoreDataMemberAttribute>().Any())
            {
                // Json.NET types often hide a member and carry its value in a stand-in property. The member is then the data.
                return !owner.GetProperties(Own).Any(IsStandIn) || !IsStorable(Field.FieldType);
            }

            bool isOptIn = owner.GetCustomAttribute<JsonObjectAttribute>()?.MemberSerialization == MemberSerialization.OptIn
                || owner.IsDefined(typeof(DataContractAttribute));
            return isOptIn && !Attributes<JsonPropertyAttribute>().Any() && !Attributes<DataMemberAttribute>().Any()
                && !IsStorable(Field.FieldType);
        }
    }

    /// <summary>The instance fields of a type, those of base classes first, not including those of a framework collection.</summary>
    public static List<StoredMember> Of(Type? type)
    {
        if (type is null || CollectionShapes.Types.Contains(ShapeAnalysis.Definition(type)))
        {
            return [];
        }

        List<StoredMember> members = Of(type.BaseType);
        foreach (FieldInfo field in type.GetFields(Own).OrderBy(f => f.MetadataToken))
        {
            StoredMember member = new(field);
            if (members.Exists(m => string.Equals(m.Name, member.Name, StringComparison.Ordinal)))
            {
                member.Name = $"{type.Name}.{field.Name}";
            }

            members.Add(member);
        }

        return members;
    }

    public static string NameOf(string name)
    {
        name = name.StartsWith('<') ? name[1..Math.Max(1, name.LastIndexOf('>'))] : name;
        name = (name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name).TrimStart('_', '$', '#').TrimEnd('@');
        return name.Length == 0 ? "_" : char.ToUpperInvariant(name[0]) + name[1..];
    }

    /// <summary>Whether all fields below a type are data. It avoids the shapes of own types, which may be under analysis.</summary>
    public static bool IsStorable(Type type, HashSet<Type>? seen = null)
    {
        seen ??= [];
        if (!seen.Add(type) || type.IsEnum)
        {
            return true;
        }

        if (type.HasElementType)
        {
            return type.IsArray && IsStorable(type.GetElementType()!, seen);
        }

        return ApplicationTypes.IsFramework(type.Assembly)
            ? (Nullable.GetUnderlyingType(type) is not null || Shape.Of(type) is not RefusedShape)
                && type.GenericTypeArguments.All(t => IsStorable(t, seen))
            : Of(type).TrueForAll(m => IsStorable(m.Field.FieldType, seen));
    }

    public IEnumerable<T> Attributes<T>()
        where T : Attribute => Field.GetCustomAttributes<T>().Concat(Property?.GetCustomAttributes<T>() ?? []);

    private bool IsStandIn(PropertyInfo other) => other != Property && !other.IsDefined(typeof(JsonIgnoreAttribute))
        && other.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false
        && (other.CanWrite || other.IsDefined(typeof(JsonPropertyAttribute)));
}
