using System.Reflection;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>Enum values are stored by name, so that inserting a member does not change old entries. Others are stored as numbers.</summary>
internal sealed class EnumShape : Shape
{
    private readonly Dictionary<string, object> _values = new(StringComparer.Ordinal);
    private readonly Dictionary<object, string> _names = [];
    private readonly Dictionary<object, string> _former = [];
    private readonly Shape _number;

    public EnumShape(Type type)
        : base(type)
    {
        _number = Of(Enum.GetUnderlyingType(type));
        foreach (FieldInfo member in type.GetFields(BindingFlags.Public | BindingFlags.Static).OrderBy(f => f.MetadataToken))
        {
            object value = _values[member.Name] = member.GetValue(null)!;
            _names.TryAdd(value, member.Name);
            foreach (FormerNameAttribute former in member.GetCustomAttributes<FormerNameAttribute>())
            {
                _values.TryAdd(former.Name, value);
                _former.TryAdd(value, former.Name);
            }
        }
    }

    public override IEnumerable<(string? Name, Type Type)> Parts => _names.Values.Select(name => ((string?)name, _number.Type));

    public object? Find(string name) => _values.GetValueOrDefault(name);

    public string? FormerNameOf(object value) => _former.TryGetValue(value, out string? name) && value.Equals(Find(name)) ? name : null;

    public override void Write(ValueWriter writer, object value)
    {
        if (_names.TryGetValue(value, out string? name))
        {
            writer.Json.WriteStringValue(writer.Translation?.NameOf(this, value, name) ?? name);
        }
        else
        {
            _number.Write(writer, value);
        }
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        if (json.TokenType != JsonTokenType.String)
        {
            return Enum.ToObject(Type, _number.Read(ref json, reader));
        }

        string name = json.GetString()!;
        return Find(name) ?? throw UnknownName.Of($"value '{name}' of {Type.Name}", name);
    }
}
