using System.Text;
using RaftActors.Sqlite.Operators;

namespace RaftActors.Node.Queries;

/// <summary>Prints the results of statements, each as a table or as a JSON array. No value is truncated.</summary>
internal static class SqlOutput
{
    private const int MaxPadding = 60;
    private const int FlushAt = 32 * 1024;

    public static async Task PrintAsync(SqlAnswer answer, bool asJson, CancellationToken cancellationToken)
    {
        StringBuilder text = new();
        foreach (string line in answer.Results().SelectMany(r => asJson ? Json(r.Columns, r.Rows) : Table(r.Columns, r.Rows)))
        {
            if (text.AppendLine(line).Length > FlushAt)
            {
                await Console.Out.WriteAsync(text, cancellationToken).ConfigureAwait(false);
                text.Clear();
            }
        }

        await Console.Out.WriteAsync(text, cancellationToken).ConfigureAwait(false);
    }

    private static IEnumerable<string> Table(string[] columns, IEnumerable<object?[]> rows)
    {
        TextTable table = new(columns.Length, " | ", MaxPadding);
        long count = table.Measure(rows.Prepend(columns)) - 1;
        string[] head = [table.Format(columns), table.Rule("-+-")];
        return head.Concat(rows.Select(table.Format)).Append(count == 1 ? "(1 row)" : $"({count} rows)");
    }

    private static IEnumerable<string> Json(string[] columns, IEnumerable<object?[]> rows)
    {
        // A join may have two columns of one name, and parsers keep only one such key.
        HashSet<string> used = new(StringComparer.Ordinal);
        string[] keys = [.. columns.Select(name => Enumerable.Range(1, int.MaxValue - 1)
            .Select(number => number == 1 ? name : $"{name}:{number}").First(used.Add))];
        string line = "[";
        foreach (object?[] row in rows)
        {
            yield return line == "[" ? line : $"{line},";
            line = $"  {JsonLine.Spaced.Of(keys.Zip(row))}";
        }

        yield return line == "[" ? "[]" : $"{line}{Environment.NewLine}]";
    }
}
