using RaftActors.Node.Queries;

namespace RaftActors.Node.Records;

/// <summary>A JSON object whose texts are readable, and safe for a terminal.</summary>
internal static class JsonLine
{
    /// <summary>The values are texts, lists of texts, numbers or null.</summary>
    public static string Of(params IEnumerable<(string Name, object? Value)> fields) =>
        $"{{{string.Join(',', fields.Select(static field => $"\"{field.Name}\":{ValueOf(field.Value)}"))}}}";

    private static string ValueOf(object? value) => value switch
    {
        null => "null",
        string text => SqlOutput.Quote(text),
        string[] texts => $"[{string.Join(',', texts.Select(SqlOutput.Quote))}]",
        _ => FormattableString.Invariant($"{value}"),
    };
}
