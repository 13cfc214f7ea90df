using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plain;

/// <summary>
/// Creates a schema without its rows, and prepares a statement for each use of it, under the <see cref="StatementRules"/>. SQLite notices
/// an unknown function in a view, a trigger or a default only then.
/// </summary>
internal sealed class SchemaCheck(Database db, ImportProblems problems)
{
    private static readonly string[] Order = ["table", "view", "virtual", "index", "trigger"];

    private readonly StatementRules _rules = new(db, static _ => false);
    private readonly HashSet<(string Table, string Error)> _reported = [];

    public static void Run(List<SchemaObject> all, FileWork work, ImportProblems problems, bool followsSqlite)
    {
        using Database db = work.Open(":memory:", Database.ReadWrite | Database.Create);
        SchemaCheck check = new(db, problems);
        check._rules.FollowsSqlite = followsSqlite;
        SchemaObject[] own =
            [.. all.Where(static o => !o.IsOfSqlite && o.Type != "shadow").OrderBy(static o => Array.IndexOf(Order, o.Type))];
        foreach (SchemaObject item in own)
        {
            foreach (string why in check._rules.WhyNotInSchema(item.Sql))
            {
                problems.Add(item, why);
            }
        }

        SchemaObject[] created = [.. own.Where(item => item.Type != "trigger" && check.TryCreate(item))];
        Array.ForEach(created, check.Use);

        // One at a time, so that an error is that of this trigger.
        foreach (SchemaObject trigger in own.Where(item => item.Type == "trigger" && check.TryCreate(item)))
        {
            check.Use(trigger);
            db.Execute($"DROP TRIGGER {trigger.Quoted}");
        }
    }

    private bool TryCreate(SchemaObject item)
    {
        bool isCreated = Try(item, () => item.CreateIn(db));
        if (!isCreated && item.Type != "trigger")
        {
            problems.Uncreated.Add(item.Name);
        }

        return isCreated;
    }

    private void Use(SchemaObject item)
    {
        string table = Database.Quote(item.Table);
        if (item.Type == "view")
        {
            Try(item, () => Prepare($"SELECT * FROM {table}"));
        }
        else if (item.Type is "table" or "trigger")
        {
            // A foreign key to nowhere has done no harm as long as nobody enforced it.
            db.EnforceForeignKeys(item.Type == "table");
            Try(item, () => Prepare($"INSERT INTO {table} DEFAULT VALUES"));
            db.EnforceForeignKeys(false);
            Try(item, () => Prepare($"DELETE FROM {table}"));
            SchemaObject owner = item with { Name = item.Table };
            Try(item, () => Prepare($"UPDATE {table} SET {string.Join(", ", owner.ColumnsIn(db).Select(static c => $"{c} = NULL"))}"));
        }
    }

    private void Prepare(string sql) => _ = Sqlite3.sqlite3_finalize(_rules.Prepare(Sqlite3.Utf8(sql), Phase.Command, out _)!.Handle);

    private bool Try(SchemaObject item, Action attempt)
    {
        try
        {
            attempt();
            return true;
        }
        catch (SqliteException e) when (ImportProblems.IsOfContent(e))
        {
            string error = ImportProblems.TextOf(e);
            bool isKnown = error.EndsWith("because it is a view", StringComparison.Ordinal) || problems.IsConsequence(e);
            if (!isKnown && _reported.Add((item.Table, error)))
            {
                problems.Add(item, ImportProblems.Explain(e));
            }

            return false;
        }
    }
}
