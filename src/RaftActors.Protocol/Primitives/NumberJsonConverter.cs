using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Protocol;

/// <summary>
/// Writes a value type that wraps a number as that number. Without it System.Text.Json follows properties such as <see cref="Term.Next"/>
/// forever. An object with <c>Value</c>, as it wrote those types that have no such property, is read too.
/// </summary>
/// <typeparam name="T">The value type.</typeparam>
internal abstract class NumberJsonConverter<T> : JsonConverter<T>
{
    private protected NumberJsonConverter()
    {
    }

    private protected abstract T Of(long value);

    private protected abstract long ValueOf(T value);

    /// <inheritdoc/>
    public sealed override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            return Of(reader.GetInt64());
        }

        using JsonDocument document = JsonDocument.ParseValue(ref reader);
        foreach (JsonProperty property in document.RootElement.EnumerateObject())
        {
            if (property.Name.Equals("value", StringComparison.OrdinalIgnoreCase))
            {
                return Of(property.Value.GetInt64());
            }
        }

        throw new JsonException($"A {typeof(T).Name} is a number.");
    }

    /// <inheritdoc/>
    public sealed override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteNumberValue(ValueOf(value));

    /// <inheritdoc/>
    public sealed override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        long.TryParse(reader.GetString(), NumberStyles.None, CultureInfo.InvariantCulture, out long value) ? Of(value) : throw new JsonException($"A {typeof(T).Name} is a number.");

    /// <inheritdoc/>
    public sealed override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WritePropertyName(ValueOf(value).ToString(CultureInfo.InvariantCulture));
}

internal sealed class TermJsonConverter : NumberJsonConverter<Term>
{
    private protected override Term Of(long value) => new(value);

    private protected override long ValueOf(Term value) => value.Value;
}

internal sealed class LogIndexJsonConverter : NumberJsonConverter<LogIndex>
{
    private protected override LogIndex Of(long value) => new(value);

    private protected override long ValueOf(LogIndex value) => value.Value;
}

internal sealed class NodeIdJsonConverter : NumberJsonConverter<NodeId>
{
    private protected override NodeId Of(long value) => new(checked((uint)value));

    private protected override long ValueOf(NodeId value) => value.Value;
}

internal sealed class StreamIdJsonConverter : NumberJsonConverter<StreamId>
{
    private protected override StreamId Of(long value) => new(checked((uint)value));

    private protected override long ValueOf(StreamId value) => value.Value;
}
