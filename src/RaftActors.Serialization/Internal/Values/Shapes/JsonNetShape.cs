using System.Globalization;
using System.Reflection;
using System.Text.Json;
using Newtonsoft.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A value that cannot be stored by its fields, but for which the application has declared a Json.NET converter.</summary>
internal sealed class JsonNetShape(Type type, JsonConverterAttribute declared) : Shape(type)
{
    private readonly JsonConverter _converter =
        (JsonConverter)Activator.CreateInstance(declared.ConverterType, declared.ConverterParameters)!;

    public static JsonNetShape? Find(Type type, MemberInfo declaration) =>
        declaration.GetCustomAttribute<JsonConverterAttribute>() is { } declared ? new JsonNetShape(type, declared) : null;

    public static JsonNetShape? FindForUnstorableFields(Type type) =>
        Find(type, type) is { } shape && !StoredMember.IsStorable(type) ? shape : null;

    public override void Write(ValueWriter writer, object value)
    {
        using StringWriter text = new(CultureInfo.InvariantCulture);
        using JsonTextWriter json = new(text);
        _converter.WriteJson(json, value, Newtonsoft.Json.JsonSerializer.Create());
        writer.Json.WriteStringValue(text.ToString());
        writer.Traits |= ValueTraits.NeedsReadBack;
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        using JsonTextReader text = new(new StringReader(json.GetString()!)) { DateParseHandling = DateParseHandling.None };
        text.Read();
        return _converter.ReadJson(text, Type, null, Newtonsoft.Json.JsonSerializer.Create())!;
    }
}
