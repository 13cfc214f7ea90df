using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Values;

/// <summary>A type that System.Text.Json's own converter stores exactly.</summary>
internal class ScalarShape<T>() : Shape(typeof(T))
    where T : notnull
{
    private JsonConverter<T> Converter => field ??= (JsonConverter<T>)FieldContracts.Options.GetConverter(typeof(T));

    public override bool HasIdentity => typeof(T) == typeof(byte[]);

    public override void Write(ValueWriter writer, object value) => Converter.Write(writer.Json, (T)value, FieldContracts.Options);

    public override object Read(ref Utf8JsonReader json, ValueReader reader) => Converter.Read(ref json, Type, FieldContracts.Options)!;
}
