using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// Renders a <see cref="Step"/> for an operator to read: its SQL, with its values in place of the parameters. Long texts and values are
/// cut.
/// </summary>
internal static partial class StepText
{
    /// <summary>How many characters of a step's SQL are shown. With its values, the result may be twice as long.</summary>
    private const int MaxSql = 2000;

    /// <summary>How many characters of a text value are shown.</summary>
    private const int MaxText = 200;

    /// <summary>How many bytes of a blob value are shown.</summary>
    private const int MaxBlob = 32;

    /// <summary>
    /// Returns the step's SQL for display, with literals in place of its parameters, white space collapsed, and a final semicolon.
    /// </summary>
    public static string Of(Step step)
    {
        Queue<int> unnamed = new(Enumerable.Range(0, step.Names.Length).Where(i => step.Names[i] is ""));
        string sql = Tokens().Replace(Cut(step.Sql, MaxSql), token => token.Value switch
        {
            "?" => unnamed.TryDequeue(out int index) ? Literal(step.Values[index]) : "?",
            ['@' or ':' or '$' or '?', ..] name => Array.FindIndex(step.Names, own => own == name || own == name[1..]) is >= 0 and var index
                ? Literal(step.Values[index])
                : name,
            [var first, ..] when char.IsWhiteSpace(first) => " ",
            var quoted => quoted,
        });
        return $"{Cut(sql, 2 * MaxSql).TrimEnd(' ', ';').TrimStart()};";
    }

    /// <summary>Shortens a text to the given length, and marks the cut with an ellipsis.</summary>
    private static string Cut(string text, int length) => text.Length <= length ? text : $"{text.AsSpan(0, length)}…";

    /// <summary>Renders a parameter's value like a SQL literal, for display. Long texts and blobs are cut.</summary>
    private static string Literal(object? value) => value switch
    {
        null or DBNull => "NULL",
        string text => $"'{Cut(text, MaxText).Replace("'", "''", StringComparison.Ordinal)}'",
        byte[] { Length: <= MaxBlob } blob => $"x'{Convert.ToHexString(blob)}'",
        byte[] blob => $"x'{Convert.ToHexString(blob, 0, MaxBlob)}…' ({blob.Length} bytes)",
        Step.Generated source => $"(result of statement {source.Step + 1})",
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    /// <summary>
    /// Matches the tokens of SQL that rendering has to tell apart: parameters, white space, and the literals, quoted names and comments
    /// that may contain what looks like a parameter.
    /// </summary>
    [GeneratedRegex(
        """'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|--.*|/\*(?s:.*?)(?:\*/|$)|[@:$]\w+|\?[0-9]*|\s+""", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Tokens();
}
