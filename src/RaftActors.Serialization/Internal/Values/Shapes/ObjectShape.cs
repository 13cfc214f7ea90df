using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A class or struct, stored by its fields. No constructor or setter runs when all of them are found in the data.</summary>
internal sealed class ObjectShape : Shape
{
    private const string BaseCollection = "#base";

    private readonly HashSet<string> _dropped = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _positions = new(StringComparer.Ordinal);
    private readonly bool _hasOnlyScalars;
    private Plainness _plainness;

    public ObjectShape(Type type)
        : base(type)
    {
        ILookup<bool, StoredMember> byIgnored = StoredMember.Of(type).ToLookup(m => m.IsIgnored);
        Members = [.. byIgnored[false]];
        Ignored = [.. byIgnored[true].Where(m => !ApplicationTypes.IsFramework(m.Field.DeclaringType!.Assembly))];
        _hasOnlyScalars = Array.TrueForAll(Members, static m => Scalars.Find(m.Field.FieldType) is not null);
        Skipped = [.. Ignored.Where(m => !m.IsMarked)];
        Findings =
        [
            .. Skipped.Select(m => $"{TypeNames.Display(m.Field.DeclaringType!)}.{m.Name}, of type {TypeNames.Display(m.Field.FieldType)}, "
                + "is left out, and gets its value from the constructor."),
        ];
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

    private enum Plainness : byte { Unknown, Plain, RunsCode }

    public StoredMember[] Members { get; }

    /// <summary>The application's members that are not stored.</summary>
    public StoredMember[] Ignored { get; }

    /// <summary>The stored names that reading skips.</summary>
    public IReadOnlyCollection<string> Dropped => _dropped;

    public bool HasIgnored => Ignored.Length > 0;

    /// <summary>Those of them that are <see cref="UnmarkedMembers"/>.</summary>
    public StoredMember[] Skipped { get; }

    /// <summary>A warning for each skipped member.</summary>
    public string[] Findings { get; }

    /// <summary>The framework collection that the type derives from, if any.</summary>
    public CollectionShape? Collection { get; }

    public override bool HasIdentity { get; }

    public override IEnumerable<(string? Name, Type Type)> Parts => PartsThrough(_ => true);

    /// <summary>Whether writing calls <c>[OnSerializing]</c> callbacks.</summary>
    public bool IsPacked => !IsPlain && Callbacks is { Packs: true, HasSerializing: true };

    /// <summary>Whether the fields are all there is to write and read.</summary>
    public bool IsPlain => _plainness == Plainness.Plain || (_plainness == Plainness.Unknown && FindIsPlain());

    /// <summary>Whether <see cref="ReadFlatPrefix"/> applies.</summary>
    public bool IsFlat => FlatPrefixes.Length > 0;

    public override bool IsLeaf => _hasOnlyScalars && IsFlat;

    public Callbacks Callbacks => field ??= new Callbacks(Type);

    public StaticInstances Constants => field ??= new StaticInstances(Type);

    // Lazy, because a member may be of the type that is being analysed.
    private MemberCodec[] Codecs => field ??= [.. Members.Select(MemberCodec.For)];

    /// <summary>The text before the value of each member; empty unless <see cref="ReadFlatPrefix"/> applies.</summary>
    private byte[][] FlatPrefixes => field ??= IsPlain && Array.TrueForAll(Codecs, static member => member.IsFlat)
        ? [.. Codecs.Select(byte[] (member, i) => [.. i == 0 ? "{\""u8 : ",\""u8, .. member.EncodedName.EncodedUtf8Bytes, .. "\":"u8])]
        : [];

    private MissingMembers Missing => field ??= new MissingMembers(this);

    public IEnumerable<(string? Name, Type Type)> PartsThrough(Func<StoredMember, bool> filter) => Members.Where(filter)
        .Select(m => ((string?)m.Name, m.Shape is JsonNetShape ? typeof(string) : m.Field.FieldType)).Concat(Collection?.Parts ?? []);

    /// <summary>The position in <see cref="Members"/> that a stored name is read into; -1 if there is none.</summary>
    public int PositionOf(string name) => _positions.GetValueOrDefault(name, -1);

    public override void Write(ValueWriter writer, object value)
    {
        if (!IsPlain)
        {
            Prepare(writer, value);
        }

        writer.Json.WriteStartObject();
        if (Collection is not null)
        {
            writer.Json.WritePropertyName(BaseCollection);
            writer.Write(writer.Capture?.CopyOf(value) ?? Collection.Copy(value), Collection, BaseCollection);
        }

        value = writer.Capture?.FieldsOf(value) ?? value;
        if (writer.Translation is { } translation)
        {
            translation.WriteMembers(writer, this, Codecs, value);
        }
        else
        {
            foreach (MemberCodec member in writer.LeavesOut is { } leavesOut ? CodecsWithout(leavesOut) : Codecs)
            {
                writer.Json.WritePropertyName(member.EncodedName);
                member.Write(writer, value);
            }
        }

        writer.Json.WriteEndObject();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader) => Read(ref json, reader, isPacked: false);

    public object Read(ref Utf8JsonReader json, ValueReader reader, bool isPacked)
    {
        Tags.Expect(ref json, JsonTokenType.StartObject);
        object instance = reader.Created(RuntimeHelpers.GetUninitializedObject(Type));
        MemberCodec[] codecs = Codecs;
        FoundMembers found = default;
        object? items = null;
        int next = 0, references = reader.References;
        while (json.Read() && json.TokenType != JsonTokenType.EndObject)
        {
            // Unless the type has changed, the members come in the order of their declaration.
            string? name = next < codecs.Length && json.ValueTextEquals(codecs[next].Utf8Name) ? null : json.GetString();
            json.Read();
            if ((name is null ? next : PositionOf(name)) is >= 0 and int position)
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

        if (found.Count < codecs.Length || !IsPlain)
        {
            Missing.Supply(instance, found, items, reader, refersOut: reader.References != references, isPacked);
        }

        return instance;
    }

    public override object? ReadFlatPrefix(ReadOnlySpan<byte> json, out int length)
    {
        length = 0;
        if (FlatPrefixes is not [_, ..] prefixes)
        {
            return null;
        }

        object instance = RuntimeHelpers.GetUninitializedObject(Type);
        MemberCodec[] codecs = Codecs;
        ReadOnlySpan<byte> rest = json;
        for (int i = 0; i < codecs.Length; i++)
        {
            byte[] prefix = prefixes[i];
            if (!rest.StartsWith(prefix) || codecs[i].ReadPrefix(rest[prefix.Length..], instance) is not (> 0 and int read))
            {
                return null;
            }

            rest = rest[(prefix.Length + read)..];
        }

        length = json.Length - rest.Length + 1;
        return rest is [(byte)'}', ..] ? instance : null;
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

    private MemberCodec[] CodecsWithout(Predicate<StoredMember> leavesOut) => [.. Codecs.Where((_, i) => !leavesOut(Members[i]))];

    private bool FindIsPlain()
    {
        bool isPlain = !HasIgnored && Collection is null && Callbacks is { Packs: false, Unpacks: false };
        _plainness = isPlain ? Plainness.Plain : Plainness.RunsCode;
        return isPlain;
    }

    private void Prepare(ValueWriter writer, object value)
    {
        writer.Traits |= ValueTraits.NeedsReadBack;
        if (Findings.Length > 0)
        {
            // No declaration leads to a query, or to the value of a member that is declared as object.
            ValueCodec.Warn(writer.System, Findings);
        }

        if (Callbacks.Packs)
        {
            writer.Pack(value, Callbacks);
        }
    }
}
