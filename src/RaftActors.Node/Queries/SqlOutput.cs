using System.Globalization;
using System.Text;
using RaftActors.Node.Watching;
using RaftActors.Sqlite.Operators;

namespace RaftActors.Node.Queries;

/// <summary>Prints results. Nothing is cut, and stored text cannot control the terminal.</summary>
internal static class SqlOutput
{
    // A longer value shifts the rest of its own row only.
    private const int MaxPadding = 60;
    private const int FlushAt = 32 * 1024;

    public static async Task WriteAsync(TextWriter to, SqlAnswer answer, bool asJson, CancellationToken cancellationToken)
    {
        StringBuilder text = new();
        foreach (string line in answer.Results().SelectMany(r => asJson ? Json(r.Columns, r.Rows) : Table(r.Columns, r.Rows)))
        {
            if (text.AppendLine(line).Length > FlushAt)
            {
                await to.WriteAsync(text, cancellationToken).ConfigureAwait(false);
                text.Clear();
            }
        }

        await to.WriteAsync(text, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>As a JSON string. <see cref="TerminalText.Escape"/> uses only escapes that JSON has.</summary>
    public static string Quote(string text) => $"\"{TerminalText.Escape(text).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static IEnumerable<string> Table(string[] columns, IEnumerable<object?[]> rows)
    {
        int[] widths = [.. columns.Select(name => Math.Min(Cell(name).Length, MaxPadding))];
        long count = 0;
        foreach (object?[] row in rows)
        {
            count++;
            for (int i = 0; i < widths.Length; i++)
            {
                widths[i] = Math.Clamp(Cell(row[i]).Length, widths[i], MaxPadding);
            }
        }

        yield return Line(columns);
        yield return string.Join("-+-", widths.Select(width => new string('-', width)));
        foreach (object?[] row in rows)
        {
            yield return Line(row);
        }

        yield return count == 1 ? "(1 row)" : $"({count} rows)";

        string Line(IReadOnlyList<object?> row) => string.Join(" | ", row.Select((value, i) =>
            value is long or double ? Cell(value).PadLeft(widths[i]) : i == row.Count - 1 ? Cell(value) : Cell(value).PadRight(widths[i])));
    }

    private static IEnumerable<string> Json(string[] columns, IEnumerable<object?[]> rows)
    {
        // A join may have two columns of one name, and parsers keep only one such key.
        HashSet<string> used = new(StringComparer.Ordinal);
        string[] keys = [.. columns.Select(name => Quote(Enumerable.Range(1, int.MaxValue - 1)
            .Select(number => number == 1 ? name : $"{name}:{number}").First(used.Add)))];
        string line = "[";
        foreach (object?[] row in rows)
        {
            yield return line == "[" ? line : $"{line},";
            line = $"  {{{string.Join(", ", row.Select((value, i) => $"{keys[i]}: {JsonValue(value)}"))}}}";
        }

        yield return line == "[" ? "[]" : $"{line}{Environment.NewLine}]";
    }

    private static string JsonValue(object? value) => value switch
    {
        null => "null",
        string text => Quote(text),
        byte[] blob => $"{{\"base64\": \"{Convert.ToBase64String(blob)}\"}}",
        _ => Cell(value),
    };

    private static string Cell(object? value) => value switch
    {
        string text => TerminalText.Escape(text),
        long integer => integer.ToString(CultureInfo.InvariantCulture),
        double real when double.IsInfinity(real) => real > 0 ? "9e999" : "-9e999",
        double real => real.ToString("R", CultureInfo.InvariantCulture) is var digits && digits.AsSpan().ContainsAny('.', 'E')
            ? digits
            : $"{digits}.0",
        byte[] blob => $"x'{Convert.ToHexString(blob)}'",
        _ => "NULL",
    };
}
