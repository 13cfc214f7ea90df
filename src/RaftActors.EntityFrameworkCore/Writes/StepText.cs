using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The SQL of a <see cref="Step"/> with its values in place of the parameters. It is for reading: long parts are cut.</summary>
internal static partial class StepText
{
    private const int MaxSql = 2000;
    private const int MaxText = 200;
    private const int MaxBlob = 32;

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

    private static string Cut(string text, int length) => text.Length <= length ? text : $"{text.AsSpan(0, length)}…";

    private static string Literal(object? value) => value switch
    {
        null or DBNull => "NULL",
        string text => $"'{Cut(text, MaxText).Replace("'", "''", StringComparison.Ordinal)}'",
        byte[] { Length: <= MaxBlob } blob => $"x'{Convert.ToHexString(blob)}'",
        byte[] blob => $"x'{Convert.ToHexString(blob, 0, MaxBlob)}…' ({blob.Length} bytes)",
        Step.Generated source => $"(result of statement {source.Step + 1})",
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    // Literals, quoted names and comments, which may hold what looks like a parameter; parameters; and white space.
    [GeneratedRegex(
        """'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|--.*|/\*(?s:.*?)(?:\*/|$)|[@:$]\w+|\?[0-9]*|\s+""", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Tokens();
}
