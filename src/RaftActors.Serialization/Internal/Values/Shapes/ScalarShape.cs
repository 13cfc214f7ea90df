using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A type that is stored as one JSON value.</summary>
internal abstract class ScalarShape<T>() : Shape(typeof(T))
    where T : notnull
{
    public sealed override void Write(ValueWriter writer, object value) => WriteValue(writer, (T)value);

    public sealed override object Read(ref Utf8JsonReader json, ValueReader reader) => ReadValue(ref json);

    public abstract void WriteValue(ValueWriter writer, T value);

    public abstract T ReadValue(ref Utf8JsonReader json);
}
