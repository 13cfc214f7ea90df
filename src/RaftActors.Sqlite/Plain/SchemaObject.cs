using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Plain;

/// <summary>A row of <c>sqlite_schema</c>.</summary>
/// <param name="Type"><c>table</c>, <c>index</c>, <c>view</c> or <c>trigger</c>; for some tables <c>virtual</c> or <c>shadow</c>.</param>
/// <param name="Name">Its name.</param>
/// <param name="Table">The table of an index or trigger.</param>
/// <param name="Sql">The statement that creates it.</param>
/// <param name="HasRowid">False for a table <c>WITHOUT ROWID</c>.</param>
internal sealed record SchemaObject(string Type, string Name, string Table, string Sql, bool HasRowid)
{
    public const string Sequences = "sqlite_sequence";

    private static readonly string[] RowidNames = ["rowid", "_rowid_", "oid"];

    public bool HasPages => Type is "table" or "shadow";

    public bool IsOfSqlite => Name.StartsWith("sqlite_", StringComparison.OrdinalIgnoreCase);

    public bool IsOfRuntime => Table.Equals(TableSum.Records, StringComparison.OrdinalIgnoreCase);

    public string Quoted => Database.Quote(Name);

    public static int CountTables(List<SchemaObject> all) =>
        all.Count(static item => item is { Type: "table" or "virtual", IsOfSqlite: false });

    /// <summary>In the order of their creation, which decides the order in which triggers fire.</summary>
    /// <remarks>The samples in the other statistics tables are left out: they are copies of rows that may have been deleted.</remarks>
    public static List<SchemaObject> AllOf(Database db)
    {
        Dictionary<string, object[]> tables =
            db.Query("PRAGMA main.table_list").ToDictionary(static row => (string)row[1], StringComparer.Ordinal);
        List<SchemaObject> all = [];
        foreach (object[] row in db.Query("SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY rowid"))
        {
            (string type, string name) = ((string)row[0], (string)row[1]);
            object[]? table = type == "table" ? tables.GetValueOrDefault(name) : null;
            all.Add(new(table?[2] as string ?? type, name, (string)row[2], (string)row[3], HasRowid: table?[4] is 0L));
        }

        return all.FindAll(static item => !item.IsOfSqlite || item.Name is Sequences or Schema.Statistics);
    }

    /// <summary>Runs only the first statement of its text, which is all that SQLite reads of it.</summary>
    public void CreateIn(Database db)
    {
        nint statement = db.Prepare(Sql);
        try
        {
            db.Step(statement);
        }
        finally
        {
            _ = Sqlite3.sqlite3_finalize(statement);
        }
    }

    /// <summary>The quoted names of the columns that a row is written with: all but the generated ones.</summary>
    public string[] ColumnsIn(Database db) =>
        [.. from column in db.Query($"PRAGMA table_xinfo({Quoted})") where column[6] is 0L select Database.Quote((string)column[1])];

    /// <summary>The columns that a copy of a row needs: those that it is written with, and its rowid.</summary>
    public string[] StoredColumnsIn(Database db) => RowidIn(db) is { } rowid ? [rowid, .. ColumnsIn(db)] : ColumnsIn(db);

    /// <summary>Null if it has none, or if columns have taken all its names.</summary>
    public string? RowidIn(Database db) => !HasRowid ? null : RowidNames
        .Except(db.Query($"PRAGMA table_xinfo({Quoted})").Select(static column => (string)column[1]), StringComparer.OrdinalIgnoreCase)
        .FirstOrDefault();
}
