using System.Collections;
using System.Reflection;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// The instances of a class that static read-only members hold, such as <c>Status.Open</c> or <c>Currencies.Euro</c>. Programs compare
/// them by reference, so a copy would not do. Instances that look mutable are left out: a state must not share them with the process.
/// </summary>
internal sealed class StaticInstances
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly Dictionary<object, string> _names = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, object> _instances = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _former = new(StringComparer.Ordinal);

    public StaticInstances(Type type)
    {
        if (type.IsValueType || type == typeof(object) || !LooksConstant(type, []))
        {
            return;
        }

        for (Type? level = type; level is not null; level = level.BaseType)
        {
            Add(level.GetFields(Static), type, string.Empty);
        }

        // Reading a field runs the static constructor of its class, so other classes are searched only where identity is equality.
        if (type.GetMethod(nameof(Equals), [typeof(object)])!.DeclaringType == typeof(object))
        {
            foreach (Type holder in ApplicationTypes.StaticClassesBeside(type))
            {
                Add(holder.GetFields(Static).Where(f => f.FieldType != typeof(object)), type, $"{holder.Name}.");
            }
        }
    }

    public string? NameOf(object instance) => _names.Count == 0 ? null : _names.GetValueOrDefault(instance);

    public object? Find(string name) => _instances.GetValueOrDefault(name);

    public string? FormerNameOf(string name) => _former.GetValueOrDefault(name);

    private static bool LooksConstant(Type type, HashSet<Type> seen)
    {
        const int MaxTypes = 50;
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (IsScalar(type) || !seen.Add(type))
        {
            return true;
        }

        // Without a public constructor, the class is an enumeration, and a plain list in it is a constant too.
        bool isEnumeration = type.IsNestedPrivate || type.GetConstructors().Length == 0;
        return seen.Count < MaxTypes && !type.IsAssignableTo(typeof(IEnumerable)) && StoredMember.Of(type).TrueForAll(m =>
            (m.Field.IsInitOnly || (m.Field.IsPrivate && m.Property?.SetMethod is null or { IsPrivate: true }))
            && (ItemsOf(m.Field.FieldType) is { } items
                ? IsReadOnly(m.Field.FieldType) ? items.All(item => LooksConstant(item, seen)) : isEnumeration && items.All(IsScalar)
                : m.Field.FieldType != typeof(object) && LooksConstant(m.Field.FieldType, seen)));
    }

    private static bool IsScalar(Type type) => type.IsEnum || Scalars.Find(type) is { HasIdentity: false };

    private static Type[]? ItemsOf(Type type) => type.IsArray ? [type.GetElementType()!]
        : type.IsGenericType && ApplicationTypes.IsFramework(type.Assembly) && type.IsAssignableTo(typeof(IEnumerable))
            ? type.GenericTypeArguments
            : null;

    private static bool IsReadOnly(Type collection) => collection.Name.Contains("ReadOnly", StringComparison.Ordinal)
        || collection.Namespace is "System.Collections.Immutable" or "System.Collections.Frozen"
        || ShapeAnalysis.Definition(collection) == typeof(IEnumerable<>);

    private void Add(IEnumerable<FieldInfo> fields, Type type, string prefix)
    {
        foreach (FieldInfo field in fields.Where(f => f.IsInitOnly && f.FieldType.IsAssignableFrom(type)))
        {
            string name = prefix + StoredMember.NameOf(field.Name);
            if (field.GetValue(null) is { } instance && instance.GetType() == type && _instances.TryAdd(name, instance))
            {
                _names.TryAdd(instance, name);
                MemberInfo declaration = (MemberInfo?)field.DeclaringType!.GetProperty(StoredMember.NameOf(field.Name), Static) ?? field;
                foreach (FormerNameAttribute former in declaration.GetCustomAttributes<FormerNameAttribute>())
                {
                    if (_instances.TryAdd(prefix + StoredMember.NameOf(former.Name), instance))
                    {
                        _former.TryAdd(name, prefix + StoredMember.NameOf(former.Name));
                    }
                }
            }
        }
    }
}
