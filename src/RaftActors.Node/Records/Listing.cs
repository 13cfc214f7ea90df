using System.CommandLine;
using System.Text;

namespace RaftActors.Node.Records;

/// <summary>Any number of rows on standard output: a table on a terminal, and elsewhere one JSON object a line.</summary>
internal sealed class Listing(string[] header, bool isJson) : IDisposable
{
    // Later rows may widen a column.
    private const int RowsAtOnce = 500;

    // JSON is UTF-8, whatever the console's encoding.
    private readonly TextWriter _out = isJson ? new StreamWriter(Console.OpenStandardOutput(), new UTF8Encoding(false)) : Console.Out;
    private readonly int[] _widths = new int[header.Length];
    private readonly List<string[]> _rows = [];
    private bool _hasHeader;

    /// <summary>Where the lines go; null for a table.</summary>
    public TextWriter? Json => isJson ? _out : null;

    /// <summary>A row of the table, whose cells are safe for a terminal.</summary>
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
        for (int i = 0; i < _widths.Length && _rows.Count > 0; i++)
        {
            _widths[i] = Math.Max(_widths[i], _rows.Max(row => row[i].Length));
        }

        _out.Write(string.Concat(_rows.Select(row =>
            string.Concat(row[..^1].Select((cell, i) => cell.PadRight(_widths[i] + 2))) + row[^1] + Environment.NewLine)));
        _rows.Clear();
    }

    /// <summary><c>--json</c> and <c>--table</c>.</summary>
    internal sealed class Options
    {
        private readonly Option<bool> _json = new("--json") { Description = "Print JSON on a terminal too." };
        private readonly Option<bool> _table = new("--table") { Description = "Print a table into a pipe or a file too." };

        public Options(Command command)
        {
            command.Add(_json);
            command.Add(_table);
        }

        public Listing Open(ParseResult parsed, string[] header) =>
            new(header, parsed.GetValue(_json) || (Console.IsOutputRedirected && !parsed.GetValue(_table)));
    }
}
