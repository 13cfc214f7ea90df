using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Plans;

/// <summary>
/// The affinities of one schema's columns, as SQLite's letters, and in the order in which its bytecode numbers them. They are read when
/// first needed.
/// </summary>
internal sealed class ColumnTypes(Database db)
{
    public const char Blob = 'A';
    public const char Text = 'B';
    public const char Numeric = 'C';
    public const char Integer = 'D';
    public const char Real = 'E';

    private const long VirtualColumn = 2;

    private readonly Dictionary<string, string> _byQuery = new(StringComparer.Ordinal);

    /// <summary>A whole row of a table.</summary>
    public string OfTable(string name) => Find($"type = 'table' AND name = {Database.Literal(name)}", isStored: false);

    /// <summary>A whole row of a trigger's table.</summary>
    public string OfTrigger(string name) => Find($"type = 'trigger' AND name = {Database.Literal(name)}", isStored: false);

    /// <summary>An entry of the table or index with this root page.</summary>
    public string OfTree(int rootPage) => Find(FormattableString.Invariant($"rootpage = {rootPage}"), isStored: true);

    /// <summary>As https://sqlite.org/datatype3.html has it, but every type that is meant to hold REALs is numeric, as is none.</summary>
    private static char AffinityOf(object[] column)
    {
        if (Has("INT"))
        {
            return Integer;
        }

        if (Has("CHAR") || Has("CLOB") || Has("TEXT"))
        {
            return Text;
        }

        return Has("BLOB") ? Blob : Numeric;

        bool Has(string part) => ((string)column[2]).Contains(part, StringComparison.OrdinalIgnoreCase);
    }

    private string Find(string condition, bool isStored) =>
        _byQuery.GetValueOrDefault(condition) ?? (_byQuery[condition] = Read(condition, isStored));

    private string Read(string condition, bool isStored)
    {
        if (db.Query($"SELECT name, tbl_name FROM sqlite_schema WHERE {condition}") is not [[string name, string table], ..])
        {
            return "";
        }

        List<object[]> columns = db.Query($"PRAGMA table_xinfo({Database.Quote(table)})");

        // This pragma also describes a table without a rowid. A negative number stands for the rowid or an expression.
        if (isStored && db.Query($"PRAGMA index_xinfo({Database.Quote(name)})") is [_, ..] parts)
        {
            return string.Concat(parts.Select(part => part[1] is long number and >= 0 ? AffinityOf(columns[(int)number]) : Numeric));
        }

        return string.Concat(columns.OrderBy(static column => column[6] is VirtualColumn).Select(AffinityOf));
    }
}
