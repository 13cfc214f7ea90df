using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Plain;

/// <summary>Finds damage in a table, and rows that no command could have written.</summary>
internal sealed class RowCheck(Database db, ImportProblems problems, bool allowsOrphans)
{
    /// <summary>False if the table is damaged.</summary>
    public bool Run(SchemaObject table) =>
        Try(table, IsIntact) && (table.Type != "table" || (Try(table, CheckRowids) && Try(table, CheckForeignKeys)));

    // The copy meets a violated constraint in any case, whereas SQLite ignores CHECK in a file that it only reads.
    private static bool IsDamage(string line) =>
        line != "ok" && !line.StartsWith("CHECK ", StringComparison.Ordinal) && !line.StartsWith("NULL value", StringComparison.Ordinal);

    private bool Try(SchemaObject table, Func<SchemaObject, bool> check)
    {
        try
        {
            return check(table);
        }
        catch (SqliteException e) when (e.SqliteErrorCode == ResultCodes.Error && !problems.IsEmpty)
        {
            // The check of the schema has named it, with the index or key that causes it.
            return true;
        }
        catch (SqliteException e) when (ImportProblems.IsOfContent(e))
        {
            problems.Add(table, ImportProblems.Explain(e));
            return false;
        }
    }

    private bool IsIntact(SchemaObject table)
    {
        string? found = db.Query($"PRAGMA integrity_check({table.Quoted})").Select(static row => (string)row[0]).FirstOrDefault(IsDamage);
        if (found?.Split('\n').FirstOrDefault(static line => !line.StartsWith('*'), found) is { } what)
        {
            problems.Add(table, table.Type == "virtual" ? $"{what}. Rebuild its index" : ImportProblems.Damage(what));
        }

        return found is null;
    }

    private bool CheckRowids(SchemaObject table)
    {
        string? column = table.Name == SchemaObject.Sequences ? "seq" : table.RowidIn(db);
        if (column is not null && db.Query($"SELECT max({column}) FROM {table.Quoted}") is [[long.MaxValue]])
        {
            problems.Add(table, $"it has the rowid {long.MaxValue}, after which SQLite chooses rowids at random or fails. Use a lower one");
        }

        return true;
    }

    private bool CheckForeignKeys(SchemaObject table)
    {
        // See ForeignKeyCheck for why a table with a deferred key must have none.
        if (allowsOrphans && !Schema.HasDeferredKey(SqlTokens.Of(Sqlite3.Utf8(table.Sql))))
        {
            return true;
        }

        string name = Database.Literal(table.Name);
        foreach (object[] row in db.Query($"SELECT parent, count(*) FROM pragma_foreign_key_check({name}) GROUP BY parent"))
        {
            string rows = row[1] is 1L ? "1 row refers" : string.Create(CultureInfo.InvariantCulture, $"{row[1]:N0} rows refer");
            problems.Add(
                table,
                $"{rows} to a missing row of {row[0]}, and members enforce foreign keys. "
                + $"Correct or delete what PRAGMA foreign_key_check({name}) lists");
        }

        return true;
    }
}
