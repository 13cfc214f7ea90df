using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Values;

/// <summary>A class or struct, stored by its fields. No constructor or setter runs when all of them are found in the data.</summary>
internal abstract class ObjectShape : Shape
{
    private readonly HashSet<string> _dropped = new(StringComparer.Ordinal);
    private readonly FieldInfo[] _constants = [];

    protected ObjectShape(Type type)
        : base(type)
    {
        ILookup<bool, StoredMember> byIgnored = StoredMember.Of(type).ToLookup(m => m.IsIgnored);
        Members = [.. byIgnored[false]];
        HasIgnored = byIgnored[true].Any(m => !ApplicationTypes.IsFramework(m.Field.DeclaringType!.Assembly));
        _dropped.UnionWith(byIgnored[true].Select(m => m.Name));
        _dropped.UnionWith(type.GetCustomAttributes<RemovedMemberAttribute>().Select(a => StoredMember.NameOf(a.Name)));

        bool isImmutable = IsImmutable(type, []);
        HasIdentity = !type.IsValueType && !(isImmutable && type.GetMethod("<Clone>$") is not null);
        for (Type? level = type; level is not null; level = level.BaseType)
        {
            Collection ??= CollectionShapes.Find(level);
            if (isImmutable && HasIdentity)
            {
                FieldInfo[] statics = level.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic);
                _constants = [.. _constants, .. statics.Where(f => f.IsInitOnly && f.FieldType.IsAssignableFrom(type))];
            }
        }
    }

    public StoredMember[] Members { get; }

    public bool HasIgnored { get; }

    /// <summary>The framework collection that the type derives from, if any.</summary>
    public CollectionShape? Collection { get; }

    public sealed override bool HasIdentity { get; }

    public override IEnumerable<(string? Name, Type Type)> Parts => Members
        .Select(m => ((string?)m.Name, m.Shape is JsonNetShape ? typeof(string) : m.Field.FieldType)).Concat(Collection?.Parts ?? []);

    private MissingMembers Missing => field ??= new MissingMembers(this);

    /// <summary>The static member that holds this instance, such as <c>Status.Open</c>: programs compare those by reference.</summary>
    public string? ConstantName(object value)
    {
        foreach (FieldInfo constant in _constants)
        {
            if (ReferenceEquals(constant.GetValue(null), value))
            {
                return StoredMember.NameOf(constant.Name);
            }
        }

        return null;
    }

    public object? Constant(string name) =>
        _constants.FirstOrDefault(f => string.Equals(StoredMember.NameOf(f.Name), name, StringComparison.Ordinal))?.GetValue(null);

    protected object Complete(Fields fields, ValueReader reader)
    {
        if (!reader.IsReply && fields.Unknown?.Keys.Except(_dropped, StringComparer.Ordinal).FirstOrDefault() is { } unknown)
        {
            throw UnknownName.OfMember(TypeNames.Display(Type), unknown);
        }

        if (fields.Count < Members.Length || HasIgnored || Collection is not null)
        {
            Missing.Supply(fields, reader);
        }

        return fields.Instance;
    }

    private static bool IsImmutable(Type type, HashSet<Type> path)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum || Scalars.Find(type) is { HasIdentity: false })
        {
            return true;
        }

        bool isImmutable = (path.Count == 0 || type.IsSealed) && path.Count < 8 && path.Add(type)
            && !type.IsAssignableTo(typeof(System.Collections.IEnumerable))
            && StoredMember.Of(type).TrueForAll(m => m.Field.IsInitOnly && IsImmutable(m.Field.FieldType, path));
        path.Remove(type);
        return isImmutable;
    }
}

internal sealed class ObjectShape<T>() : ObjectShape(typeof(T))
{
    private JsonConverter<Fields<T>> Converter =>
        field ??= (JsonConverter<Fields<T>>)FieldContracts.Options.GetConverter(typeof(Fields<T>));

    public override void Write(ValueWriter writer, object value)
    {
        if (HasIgnored || Collection is not null)
        {
            writer.Traits |= ValueTraits.NeedsReadBack;
        }

        Converter.Write(writer.Json, new Fields<T> { Instance = value }, FieldContracts.Options);
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        reader.Target = new Fields<T> { Instance = reader.Created(RuntimeHelpers.GetUninitializedObject(Type)) };
        return Complete(Converter.Read(ref json, typeof(Fields<T>), FieldContracts.Options)!, reader);
    }
}
