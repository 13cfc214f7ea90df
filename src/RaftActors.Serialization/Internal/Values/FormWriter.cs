using System.Buffers;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace RaftActors.Internal.Values;

/// <summary>Writes an encoded command again with the names that an earlier build may have used.</summary>
internal sealed class FormWriter
{
    // The value of a removed member is unknown, so only these can be tried.
    private static readonly string[] EmptyValues = ["null", "0", "false", "\"\"", "[]"];

    private readonly Shape _declared;
    private readonly Shape _shape;
    private readonly string _name;
    private readonly JsonElement _json;
    private readonly string[]? _outline;
    private readonly OrderedDictionary<(Type Owner, string? Member), Choice> _choices = [];
    private readonly Dictionary<Type, string[]> _removed = [];
    private readonly Dictionary<(Shape Declared, string Name), Type?> _resolved = [];
    private readonly HashSet<string> _typesMet = new(StringComparer.Ordinal);
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private bool _keepsTypeNames;
    private bool _hasOtherType;

    /// <param name="command">In <see cref="ValueFormat"/>, as this build writes it.</param>
    /// <param name="declared">The type of the stream's commands.</param>
    /// <param name="outline">The names in the first command with this key; null if they are unknown.</param>
    public FormWriter(byte[] command, Shape declared, string[]? outline)
    {
        (_declared, _outline) = (declared, outline);
        _shape = ValueFormat.ShapeOf(command, declared, out int start);
        _name = Encoding.UTF8.GetString(command.AsSpan(1..(start - 1)));
        Utf8JsonReader json = ValueFormat.Open(command.AsSpan(start));
        _json = JsonElement.ParseValue(ref json);
    }

    /// <summary>Those that writing has met so far, in order.</summary>
    public IEnumerable<Choice> Choices => _choices.Values;

    /// <summary>False if the first command was of another type, or of one that this build does not have.</summary>
    public bool HasStoredRoot => _outline is not [var root, ..] || !TypeNames.IsOwnType(root) || Resolve(_declared, root) == _shape.Type;

    /// <summary>
    /// The types and members of the first command that this build does not have. They were removed since, or belong to a later build
    /// that was rolled back.
    /// </summary>
    public string[] UnknownNames => field ??= FindUnknownNames();

    /// <summary>The form with the chosen members and the current type names, which this build can decode.</summary>
    public ReadOnlySpan<byte> WriteReadable() => Write(keepsTypeNames: true);

    /// <param name="hasStoredTypes">Its types are those of the outline.</param>
    public ReadOnlySpan<byte> WriteEarlier(out bool hasStoredTypes)
    {
        ReadOnlySpan<byte> form = Write(keepsTypeNames: false);
        hasStoredTypes = !_hasOtherType && _outline?.Where(name => TypeNames.IsOwnType(name)).All(_typesMet.Contains) != false;
        return form;
    }

    private static IEnumerable<Type> OwnTypesIn(Type type) =>
        ApplicationTypes.Flatten(type).Where(part => !ApplicationTypes.IsFramework(part.Assembly));

    private ReadOnlySpan<byte> Write(bool keepsTypeNames)
    {
        (_keepsTypeNames, _hasOtherType) = (keepsTypeNames, false);
        _typesMet.Clear();
        _buffer.ResetWrittenCount();
        _buffer.Write([ValueFormat.Kind]);
        Text($"{TypeName(_name, _declared, _shape.Type)} ");
        WriteValue(_json, _shape);
        return _buffer.WrittenSpan;
    }

    private void WriteValue(JsonElement json, Shape shape)
    {
        if (json.ValueKind == JsonValueKind.Object)
        {
            WriteObject(json, shape);
        }
        else if (json.ValueKind == JsonValueKind.Array && ShapeAnalysis.Definition(shape.Type) != typeof(LinkedListNode<>)
            && shape.Parts.Select(p => Shape.Of(p.Type)).ToArray() is [_, ..] columns)
        {
            WriteArray(json, columns.Length == 1
                ? (item, _) => WriteValue(item, columns[0])
                : (pair, _) => WriteArray(pair, (item, column) => WriteValue(item, columns[column])));
        }
        else if (json.ValueKind == JsonValueKind.String && shape is EnumShape && json.GetString() is { } value)
        {
            IEnumerable<FormerNameAttribute> Former() => shape.Type.GetField(value)!.GetCustomAttributes<FormerNameAttribute>();
            Quoted(Choose(shape.Type, $".{value}", () => [value, .. Former().Select(a => a.Name)])!);
        }
        else
        {
            _buffer.Write(JsonMarshal.GetRawUtf8Value(json));
        }
    }

    private void WriteArray(JsonElement json, Action<JsonElement, int> write)
    {
        Text("[");
        foreach ((int index, JsonElement item) in json.EnumerateArray().Index())
        {
            Text(index == 0 ? string.Empty : ",");
            write(item, index);
        }

        Text("]");
    }

    private void WriteObject(JsonElement json, Shape shape)
    {
        Text("{");
        int start = _buffer.WrittenCount;
        bool isEnvelope = false;
        foreach (JsonProperty property in json.EnumerateObject())
        {
            StoredMember? member = Array.Find((shape as ObjectShape)?.Members ?? [], m => property.NameEquals(m.Name));
            isEnvelope |= property.Name is ['$', ..];
            if ((member is null ? property.Name : MemberName(shape.Type, member)) is not { } name)
            {
                continue;
            }

            Begin(name);
            if (property.NameEquals(Tags.Type))
            {
                (Shape declared, string type) = (shape, property.Value.GetString()!);
                shape = declared.Names.Resolve(type);
                Quoted(TypeName(type, declared, shape.Type));
            }
            else if ((member?.Shape ?? ShapeBehind(property, shape)) is { } part)
            {
                WriteValue(property.Value, part);
            }
            else
            {
                _buffer.Write(JsonMarshal.GetRawUtf8Value(property.Value));
            }
        }

        foreach (string name in shape is ObjectShape && !isEnvelope ? RemovedFrom(shape.Type) : [])
        {
            if (_outline?.Contains(name) != false && Choose(shape.Type, $"-{name}", () => [null, .. EmptyValues]) is { } value)
            {
                Begin(name);
                Text(value);
            }
        }

        Text("}");

        void Begin(string name) => Text($"{(_buffer.WrittenCount == start ? null : ",")}\"{name}\":");
    }

    private static Shape? ShapeBehind(JsonProperty tag, Shape shape) => shape switch
    {
        _ when tag.NameEquals(Tags.Value) || tag.NameEquals(Tags.List) || tag.NameEquals(Tags.Set) => shape,
        CollectionShape { Keys: { } keys } when tag.NameEquals(keys.Tag) => Shape.Of(keys.ComparerType),
        ObjectShape { Collection: { } collection } when tag.Name is ['#', ..] => collection,
        _ => null,
    };

    private string[] RemovedFrom(Type type) => _removed.TryGetValue(type, out string[]? names)
        ? names
        : _removed[type] =
        [
            .. type.GetCustomAttributes<RemovedMemberAttribute>().Select(a => StoredMember.NameOf(a.Name))
                .Union(UnknownNames.Where(name => !name.Contains('/')), StringComparer.Ordinal),
        ];

    private string[] FindUnknownNames()
    {
        if (_outline is not [var root, .. var parts])
        {
            return [];
        }

        if (!HasStoredRoot)
        {
            return Resolve(_declared, root) is null ? [root] : [];
        }

        HashSet<string> unknown = [.. parts.Where(name => name[0] != '=')];
        List<Shape> shapes = [.. ShapesIn(_shape.Type)];
        for (int i = 0; i < shapes.Count; i++)
        {
            Shape shape = shapes[i];
            foreach (StoredMember member in (shape as ObjectShape)?.Members ?? [])
            {
                unknown.ExceptWith([member.Name, .. member.FormerNames.Select(StoredMember.NameOf)]);
            }

            // The outline does not say which declaration a subtype belongs to.
            foreach (string name in unknown.Where(name => name.Contains('/') && Resolve(shape, name) is not null).ToArray())
            {
                unknown.Remove(name);
                shapes.AddRange([.. ShapesIn(Resolve(shape, name)!).Except(shapes)]);
            }
        }

        return [.. parts.Where(unknown.Contains)];

        static IEnumerable<Shape> ShapesIn(Type type) => ShapeAnalysis.Reachable(type).Select(reached => reached.Shape);
    }

    private string? MemberName(Type owner, StoredMember member) =>
        Choose(owner, member.Name, () => [member.Name, .. member.FormerNames.Select(StoredMember.NameOf)], member);

    private string TypeName(string name, Shape declared, Type actual)
    {
        bool isOwn = TypeNames.IsOwnType(name);
        if (_outline is null)
        {
            string? chosen = isOwn ? Choose(actual, null, () => [name, .. TypeNames.FormerNames(actual).Select(n => $"/{n}")]) : name;
            return _keepsTypeNames ? name : chosen!;
        }

        if (_keepsTypeNames || !name.Contains('/', StringComparison.Ordinal))
        {
            return name;
        }

        string[] fitting = Array.FindAll(
            _outline, n => n.Contains('/') && TypeNames.IsOwnType(n) == isOwn && Resolve(declared, n) is not null);
        if (!isOwn)
        {
            // A collection may be of another kind than it was, but not of other items.
            _hasOtherType |= fitting is not [] && !fitting.Any(n => OwnTypesIn(Resolve(declared, n)!).SequenceEqual(OwnTypesIn(actual)));
            return name;
        }

        string[] same = Array.FindAll(fitting, stored => Resolve(declared, stored) == actual);
        _typesMet.UnionWith(same);
        _hasOtherType |= same is [];
        return same is [] ? name : same[0];
    }

    /// <summary>What a name of the outline means today, where this type is declared.</summary>
    private Type? Resolve(Shape declared, string name)
    {
        if (_resolved.TryGetValue((declared, name), out Type? type))
        {
            return type;
        }

        try
        {
            type = declared.Names.Resolve(name).Type;
        }
        catch (Exception e) when (e is NewerVersionNeededException or InvalidDataException)
        {
            // It belongs elsewhere in the command, or no longer exists.
        }

        return _resolved[(declared, name)] = type;
    }

    private string? Choose(Type owner, string? member, Func<string?[]> names, StoredMember? stored = null)
    {
        if (!_choices.TryGetValue((owner, member), out Choice? choice))
        {
            List<string?> options = [.. names().Distinct(StringComparer.Ordinal)];
            choice = new Choice(options, stored is not null, stored?.IsAddedLater == true) { Name = options[0] };
            _choices[(owner, member)] = choice;
        }

        return choice.Name;
    }

    private void Text(string text) => Encoding.UTF8.GetBytes(text, _buffer);

    // Names are made of identifiers, and need no escapes.
    private void Quoted(string name) => Text($"\"{name}\"");

    /// <summary>
    /// The names that a type, member or enum value may have had, or the values of a removed member. Null leaves the member out.
    /// </summary>
    internal sealed record Choice(List<string?> Options, bool IsMember, bool IsAddedLater)
    {
        /// <summary>The option that is written.</summary>
        public string? Name { get; set; }
    }
}
