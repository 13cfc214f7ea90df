using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Internal.Values;

/// <summary>A class or struct, stored by its fields. No constructor or setter runs when all of them are found in the data.</summary>
internal sealed class ObjectShape : Shape
{
    private const string BaseCollection = "#base";

    private readonly HashSet<string> _dropped = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _positions = new(StringComparer.Ordinal);

    public ObjectShape(Type type)
        : base(type)
    {
        ILookup<bool, StoredMember> byIgnored = StoredMember.Of(type).ToLookup(m => m.IsIgnored);
        Members = [.. byIgnored[false]];
        HasIgnored = byIgnored[true].Any(m => !ApplicationTypes.IsFramework(m.Field.DeclaringType!.Assembly));
        _dropped.UnionWith(byIgnored[true].Select(m => m.Name));
        _dropped.UnionWith(type.GetCustomAttributes<RemovedMemberAttribute>().Select(a => StoredMember.NameOf(a.Name)));

        // A current name wins over another member's former name.
        IEnumerable<(string Name, int Position)> former =
            Members.SelectMany((m, i) => m.FormerNames.Select(name => (StoredMember.NameOf(name), i)));
        foreach ((string name, int position) in Members.Select((m, i) => (m.Name, i)).Concat(former))
        {
            _positions.TryAdd(name, position);
        }

        HasIdentity = !type.IsValueType && !(IsImmutable(type, []) && type.GetMethod("<Clone>$") is not null);
        for (Type? level = type; level is not null; level = level.BaseType)
        {
            Collection ??= CollectionShapes.Find(level);
        }
    }

    public StoredMember[] Members { get; }

    public bool HasIgnored { get; }

    /// <summary>The framework collection that the type derives from, if any.</summary>
    public CollectionShape? Collection { get; }

    public override bool HasIdentity { get; }

    public override IEnumerable<(string? Name, Type Type)> Parts => Members
        .Select(m => ((string?)m.Name, m.Shape is JsonNetShape ? typeof(string) : m.Field.FieldType)).Concat(Collection?.Parts ?? []);

    public StaticInstances Constants => field ??= new StaticInstances(Type);

    // Lazy, because a member may be of the type that is being analysed.
    private MemberCodec[] Codecs => field ??= [.. Members.Select(MemberCodec.For)];

    private MissingMembers Missing => field ??= new MissingMembers(this);

    public override void Write(ValueWriter writer, object value)
    {
        if (HasIgnored || Collection is not null)
        {
            writer.Traits |= ValueTraits.NeedsReadBack;
        }

        writer.Json.WriteStartObject();
        if (Collection is not null)
        {
            writer.Json.WritePropertyName(BaseCollection);
            writer.Write(Collection.Copy(value), Collection, BaseCollection);
        }

        foreach (MemberCodec member in Codecs)
        {
            writer.Json.WritePropertyName(member.EncodedName);
            member.Write(writer, value);
        }

        writer.Json.WriteEndObject();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        Tags.Expect(ref json, JsonTokenType.StartObject);
        object instance = reader.Created(RuntimeHelpers.GetUninitializedObject(Type));
        MemberCodec[] codecs = Codecs;
        FoundMembers found = default;
        object? items = null;
        int next = 0;
        while (json.Read() && json.TokenType != JsonTokenType.EndObject)
        {
            // Unless the type has changed, the members come in the order of their declaration.
            string? name = next < codecs.Length && json.ValueTextEquals(codecs[next].Utf8Name) ? null : json.GetString();
            json.Read();
            if ((name is null ? next : _positions.GetValueOrDefault(name, -1)) is >= 0 and int position)
            {
                codecs[position].Read(ref json, reader, instance);
                found.Add(position);
                next = position + 1;
            }
            else if (Collection is not null && name is BaseCollection)
            {
                items = reader.Read(ref json, Collection, name);
            }
            else if (reader.IsReply || _dropped.Contains(name!))
            {
                json.Skip();
            }
            else
            {
                throw UnknownName.OfMember(TypeNames.Display(Type), name!);
            }
        }

        if (found.Count < codecs.Length || HasIgnored || Collection is not null)
        {
            Missing.Supply(instance, found, items, reader);
        }

        return instance;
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
