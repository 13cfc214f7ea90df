using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A type that is stored as one JSON value.</summary>
internal abstract class ScalarShape<T>() : Shape(typeof(T))
    where T : notnull
{
    public sealed override bool IsLeaf => true;

    public sealed override void Write(ValueWriter writer, object value) => WriteValue(writer, (T)value);

    public sealed override object Read(ref Utf8JsonReader json, ValueReader reader) => ReadValue(ref json);

    public sealed override object? ReadFlatPrefix(ReadOnlySpan<byte> json, out int length) =>
        (length = ReadPrefix(json, out T value)) > 0 ? value : null;

    public abstract void WriteValue(ValueWriter writer, T value);

    public abstract T ReadValue(ref Utf8JsonReader json);

    /// <summary>Reads the value at the start of the text. The caller must check that a delimiter or the end follows.</summary>
    /// <returns>Its length; 0 for null, an array or an envelope.</returns>
    public virtual int ReadPrefix(ReadOnlySpan<byte> json, out T value)
    {
        Utf8JsonReader reader = ValueFormat.Open(json);
        bool isScalar = reader.TokenType is JsonTokenType.String or JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False;
        value = isScalar ? ReadValue(ref reader) : default!;
        return isScalar ? (int)reader.BytesConsumed : 0;
    }
}
