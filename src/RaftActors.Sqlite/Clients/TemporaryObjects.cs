using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The temporary tables, indexes, views and triggers of a client's connection, between its drafts. A draft that needs them creates them
/// again with ordinary statements. So its commit carries them, and members need to keep nothing for a connection.
/// </summary>
internal sealed class TemporaryObjects
{
    private readonly List<Item> _items;

    private TemporaryObjects(List<Item> items) => _items = items;

    public static TemporaryObjects None { get; } = new([]);

    public bool IsEmpty => _items is [];

    /// <summary>Copies those that a draft has now.</summary>
    public static TemporaryObjects Of(Database db)
    {
        // Tables come first, so that no trigger fires for their rows.
        const string Objects = """
            SELECT o.type, o.name, o.sql, t.wr IS 0 FROM sqlite_temp_schema o
            LEFT JOIN pragma_table_list t ON t.schema = 'temp' AND t.name = o.name WHERE o.sql NOT NULL ORDER BY o.type <> 'table', o.rowid
            """;
        return new(db.Query(Objects).ConvertAll(row =>
        {
            string name = (string)row[1];
            return Item.Of(new((string)row[0], name, name, (string)row[2], HasRowid: row[3] is 1L), db);
        }));
    }

    /// <summary>False if the text certainly works without them.</summary>
    public bool MayBeUsedBy(string sql) =>
        !IsEmpty && (sql.Contains("temp", StringComparison.OrdinalIgnoreCase) || _items.Exists(item => item.MayBeUsedBy(sql)));

    /// <summary>The draft must not enforce foreign keys meanwhile.</summary>
    public void CreateIn(Draft draft) => _items.ForEach(item => item.CreateIn(draft));

    /// <summary>Removes them from a draft that has them, so that no member keeps them after its commit.</summary>
    public void DropIn(Draft draft)
    {
        foreach (Item item in Enumerable.Reverse(_items))
        {
            Run(draft, $"DROP {item.Definition.Type} IF EXISTS temp.{item.Definition.Quoted}", []);
        }
    }

    private static void Run(Draft draft, string sql, object[] values)
    {
        StateParameters parameters = new();
        foreach (object value in values)
        {
            parameters.Add(new SqliteParameter("", value));
        }

        new StateReader(draft, sql, parameters).Close();
    }

    /// <summary>One object. A table also has its rows, and the statement that inserts one.</summary>
    private sealed record Item(SchemaObject Definition, string Insert, List<object[]> Rows)
    {
        public static Item Of(SchemaObject definition, Database db)
        {
            if (definition.Type != "table")
            {
                return new(definition, "", []);
            }

            // SQLite looks for a name among the temporary tables first.
            string[] columns = definition.StoredColumnsIn(db);
            string list = string.Join(", ", columns);
            string parameters = string.Join(", ", columns.Select(static _ => '?'));
            return new(
                definition,
                $"INSERT INTO temp.{definition.Quoted} ({list}) VALUES ({parameters})",
                db.Query($"SELECT {list} FROM temp.{definition.Quoted}"));
        }

        // A trigger fires without being named. A quote within a name is doubled in the text.
        public bool MayBeUsedBy(string sql) => Definition.Type == "trigger"
            || sql.Contains(Definition.Name.Split('"', '\'', '`')[0], StringComparison.OrdinalIgnoreCase);

        public void CreateIn(Draft draft)
        {
            // SQLite stores each definition as "CREATE ...", without TEMP. An index belongs to the database of its table.
            string sql = Definition.Type == "index" ? Definition.Sql : Definition.Sql.Insert("CREATE".Length, " TEMP");
            try
            {
                Run(draft, sql, []);
            }
            catch (SqliteException e) when (Definition.Type == "trigger" && e.SqliteErrorCode == ResultCodes.Error)
            {
                // Another connection has dropped the trigger's table.
            }

            Rows.ForEach(row => Run(draft, Insert, row));
        }
    }
}
