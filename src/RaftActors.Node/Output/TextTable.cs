namespace RaftActors.Node.Output;

/// <summary>Aligns stored values in columns, escaped for a terminal. It keeps only the widths, so a table may have any length.</summary>
/// <param name="columns">The number of columns.</param>
/// <param name="separator">The text between two cells.</param>
/// <param name="maxPadding">The greatest width of a column. A longer value is not truncated, but shifts the rest of its row.</param>
internal sealed class TextTable(int columns, string separator, int maxPadding = int.MaxValue)
{
    private readonly int[] _widths = new int[columns];

    /// <summary>Widens the columns to fit these rows, and returns their number.</summary>
    public long Measure(IEnumerable<object?[]> rows)
    {
        long count = 0;
        foreach (object?[] row in rows)
        {
            count++;
            for (int i = 0; i < columns; i++)
            {
                _widths[i] = Math.Clamp(Cell(row[i]).Length, _widths[i], maxPadding);
            }
        }

        return count;
    }

    /// <summary>Formats a row. Numbers are aligned right, and all other values left.</summary>
    public string Format(object?[] row) => string.Join(separator, row.Select((value, i) =>
        value is long or double ? Cell(value).PadLeft(_widths[i]) : i == columns - 1 ? Cell(value) : Cell(value).PadRight(_widths[i])));

    /// <summary>A line of dashes, with <paramref name="crossing"/> between the columns.</summary>
    public string Rule(string crossing) => string.Join(crossing, _widths.Select(width => new string('-', width)));

    private static string Cell(object? value) => value switch
    {
        null => "NULL",
        string text => TerminalText.Escape(text),
        byte[] blob => $"x'{Convert.ToHexString(blob)}'",
        _ => JsonLine.Number(value),
    };
}
