using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>An interface or abstract class: each value names its concrete type.</summary>
internal sealed class AbstractShape(Type type) : Shape(type)
{
    public override void Write(ValueWriter writer, object value) => throw new InvalidOperationException($"{Type} has no instances.");

    public override object Read(ref Utf8JsonReader json, ValueReader reader) =>
        throw new JsonException($"The value does not say which kind of {TypeNames.Display(Type)} it is.");
}
