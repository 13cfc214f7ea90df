using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftActors.Internal.Diagnostics;

/// <summary>The JSON of statuses and operators' answers: one line, with keys in snake case and in the order of declaration.</summary>
internal static class OperatorJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
        Converters = { new UtcSeconds() },

        // An application may have turned the default resolver off.
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    public static string Write(object value) => JsonSerializer.Serialize(value, Options);

    /// <exception cref="JsonException">The line is something else.</exception>
    public static T Read<T>(string line) => JsonSerializer.Deserialize<T>(line, Options) ?? throw new JsonException("The line is null.");

    private sealed class UtcSeconds : JsonConverter<DateTimeOffset>
    {
        public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetDateTimeOffset();

        public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture));
    }
}
