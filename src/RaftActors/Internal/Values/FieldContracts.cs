using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftActors.Internal.Values;

/// <summary>The System.Text.Json contract resolver: an object is its fields, whatever its properties and constructors do.</summary>
internal static class FieldContracts
{
    /// <summary>A value takes up to four levels of JSON: envelope, collection, items and pair.</summary>
    public const int MaxJsonDepth = (4 * ValueWriter.MaxDepth) + 8;

    private const string BaseCollection = "#base";

    public static JsonSerializerOptions Options { get; } = CreateOptions();

    private static JsonSerializerOptions CreateOptions()
    {
        JsonSerializerOptions options = new()
        {
            MaxDepth = MaxJsonDepth,
            Encoder = ValueWriter.Encoder,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { Describe } },
        };
        options.MakeReadOnly();
        return options;
    }

    private static void Describe(JsonTypeInfo contract)
    {
        if (!contract.Type.IsSubclassOf(typeof(Fields)))
        {
            return;
        }

        ObjectShape shape = (ObjectShape)Shape.Of(contract.Type.GenericTypeArguments[0]);
        contract.CreateObject = () => ValueReader.Current.Target!;
        if (shape.Collection is { } collection)
        {
            JsonPropertyInfo items = Add(contract, BaseCollection, collection);
            items.Get = fields => collection.Copy(((Fields)fields).Instance);
            items.Set = (fields, value) => ((Fields)fields).Items = value;
        }

        HashSet<string> names = new(shape.Members.Select(m => m.Name), StringComparer.Ordinal);
        foreach ((int index, StoredMember member) in shape.Members.Index())
        {
            JsonPropertyInfo property = Add(contract, member.Name, member.Shape);
            property.Get = fields => member.Field.GetValue(((Fields)fields).Instance);
            property.Set = (fields, value) => ((Fields)fields).Set(index, member.Field, value);
            foreach (string former in member.FormerNames.Select(StoredMember.NameOf).Where(names.Add))
            {
                Add(contract, former, member.Shape).Set = property.Set;
            }
        }
    }

    private static JsonPropertyInfo Add(JsonTypeInfo contract, string name, Shape declared)
    {
        JsonPropertyInfo property = contract.CreateJsonPropertyInfo(typeof(object), name);
        property.CustomConverter = new MemberConverter(name, declared);
        contract.Properties.Add(property);
        return property;
    }

    /// <summary>Adds what the built-in converters lack: subtypes without attributes, and references through any collection.</summary>
    private sealed class MemberConverter(string name, Shape declared) : JsonConverter<object>
    {
        public override object? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ValueReader.Current.Read(ref reader, declared, name);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            ValueWriter.Current.Write(value, declared, name);
    }
}
