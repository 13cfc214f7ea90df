using System.Text;

namespace RaftActors.Node.Output;

/// <summary>Prints rows that arrive one by one to standard output, as a table or as one JSON object a line.</summary>
internal sealed class Listing(string[] header, bool isJson) : IDisposable
{
    // A table is printed in batches of this size. A later batch may widen a column.
    private const int RowsAtOnce = 500;

    private readonly TextTable _table = new(header.Length, "  ");
    private readonly List<string[]> _rows = [];
    private bool _hasHeader;

    /// <summary>The writer for JSON, which is UTF-8 whatever the console's encoding is; null for a table.</summary>
    public TextWriter? Json { get; } = isJson ? new StreamWriter(Console.OpenStandardOutput(), new UTF8Encoding(false)) : null;

    /// <summary>Adds a row to the table. A table without rows has no header either.</summary>
    public void Add(string[] cells)
    {
        _rows.AddRange(_hasHeader ? [cells] : [header, cells]);
        _hasHeader = true;
        if (_rows.Count >= RowsAtOnce)
        {
            Flush();
        }
    }

    public void Dispose()
    {
        Flush();
        Json?.Dispose();
    }

    private void Flush()
    {
        _table.Measure(_rows);
        Console.Out.Write(string.Concat(_rows.Select(row => _table.Format(row) + Environment.NewLine)));
        _rows.Clear();
    }
}
