using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A type whose values cannot be stored exactly.</summary>
internal sealed class RefusedShape(Type type, string why) : Shape(type)
{
    public string Reason => $"{TypeNames.Display(Type)} {why}.";

    public override void Write(ValueWriter writer, object value) => throw new NotSupportedException(Reason);

    public override object Read(ref Utf8JsonReader json, ValueReader reader) => throw new JsonException(Reason);
}
