using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A type that System.Text.Json's own converter stores exactly.</summary>
internal class BuiltInShape<T> : ScalarShape<T>
    where T : notnull
{
    private JsonConverter<T> Converter => field ??= (JsonConverter<T>)Scalars.Converters.GetConverter(typeof(T));

    public override void WriteValue(ValueWriter writer, T value) => Converter.Write(writer.Json, value, Scalars.Converters);

    public override T ReadValue(ref Utf8JsonReader json) => Converter.Read(ref json, Type, Scalars.Converters)!;
}
