using System.Globalization;

namespace RaftActors.Node.Output;

/// <summary>
/// Writes stored data as a JSON object on one line. Unlike <c>OperatorJson</c>, which writes statuses and answers in ASCII, it escapes
/// only what JSON or a terminal requires, so that text in any language stays readable.
/// </summary>
internal sealed class JsonLine(string colon, string comma)
{
    public static JsonLine Compact { get; } = new(":", ",");

    /// <summary>The layout of <c>raftactors sql</c>.</summary>
    public static JsonLine Spaced { get; } = new(": ", ", ");

    /// <summary>Writes a JSON string. <see cref="TerminalText.Escape"/> uses only escapes that JSON has.</summary>
    public static string Quote(string text) => $"\"{TerminalText.Escape(text).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>Writes a number with all its digits. A real number never looks like an integer.</summary>
    public static string Number(object value) => (value, Convert.ToString(value, CultureInfo.InvariantCulture)!) switch
    {
        (double real, _) when double.IsInfinity(real) => real > 0 ? "9e999" : "-9e999",
        (double, string digits) when !digits.AsSpan().ContainsAny('.', 'E') => $"{digits}.0",
        (_, string digits) => digits,
    };

    /// <summary>Writes an object whose values are texts, arrays of texts, blobs, numbers or null.</summary>
    public string Of(params IEnumerable<(string Name, object? Value)> fields) =>
        $"{{{string.Join(comma, fields.Select(field => Quote(field.Name) + colon + ValueOf(field.Value)))}}}";

    private string ValueOf(object? value) => value switch
    {
        null => "null",
        string text => Quote(text),
        string[] texts => $"[{string.Join(comma, texts.Select(Quote))}]",
        byte[] blob => Of(("base64", Convert.ToBase64String(blob))),
        _ => Number(value),
    };
}
