using System.Text.Unicode;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The temporary tables, indexes, views and triggers of a client's connection, between its drafts. A draft creates those that it needs
/// again, with ordinary statements. So its commit carries them, and members keep nothing for a connection. Immutable.
/// </summary>
internal sealed class TemporaryObjects
{
    /// <summary>
    /// The names of SQLite's tables and pragmas that list objects. A text that has one of them needs all temporary objects.
    /// </summary>
    private static readonly string[] Catalogs =
        ["sqlite_temp_master", "sqlite_temp_schema", "sqlite_master", "sqlite_schema", "table_list", "pragma_table_list"];

    /// <summary>
    /// The objects, in the order in which they were first created. They are created again in that order, so a table gets its rows before
    /// its triggers, and each name means what it did.
    /// </summary>
    private readonly List<Item> _items;

    /// <summary>
    /// Creates a set of a connection's temporary tables, indexes, views and triggers, in the order in which they are created.
    /// </summary>
    private TemporaryObjects(IEnumerable<Item> items) => _items = [.. items];

    /// <summary>The empty set: that of a connection without temporary objects.</summary>
    public static TemporaryObjects None { get; } = new([]);

    public bool IsEmpty => _items is [];

    /// <summary>
    /// Copies the temporary objects that a draft's connection has now, with the rows of its tables, so that the client keeps them after the
    /// draft (a transaction's private copy of the database) is gone.
    /// </summary>
    public static TemporaryObjects Of(Database db)
    {
        const string Objects = """
            SELECT o.type, o.name, o.sql, t.wr IS 0 FROM sqlite_temp_schema o
            LEFT JOIN pragma_table_list t ON t.schema = 'temp' AND t.name = o.name WHERE o.sql NOT NULL ORDER BY o.rowid
            """;
        return new(db.Query(Objects).Select(row =>
        {
            string name = (string)row[1];
            return Item.Of(new((string)row[0], name, name, (string)row[2], HasRowid: row[3] is 1L), db);
        }));
    }

    /// <summary>Returns a set of these temporary objects, followed by the others.</summary>
    public TemporaryObjects With(TemporaryObjects others) => others.IsEmpty ? this : new(_items.Concat(others._items));

    /// <summary>Returns a set of these temporary objects, except for the others.</summary>
    public TemporaryObjects Without(TemporaryObjects others) => others.IsEmpty ? this : new(_items.Except(others._items));

    /// <summary>
    /// Returns the temporary objects that a draft (a transaction's private copy of the database) must have to run this SQL text: those that
    /// it names, all triggers, and all that are connected with one of these through a definition. It may return more than is needed, never
    /// less.
    /// </summary>
    public TemporaryObjects NeededBy(string sql)
    {
        if (IsEmpty || Array.Exists(Catalogs, catalog => HasName(sql, catalog)))
        {
            return this;
        }

        List<Item> needed = _items.FindAll(item => item.Definition.Type == "trigger" || HasName(sql, item.Definition.Name));
        for (int i = 0; i < needed.Count; i++)
        {
            needed.AddRange([.. _items.Except(needed).Where(needed[i].IsConnectedWith)]);
        }

        return new(_items.Intersect(needed));
    }

    /// <summary>
    /// Creates these temporary objects in a draft (a transaction's private copy of the database), with their rows. The draft must not
    /// enforce foreign keys meanwhile.
    /// </summary>
    public void CreateIn(Draft draft) => _items.ForEach(item => item.CreateIn(draft));

    /// <summary>
    /// Drops these temporary objects from a draft (a transaction's private copy of the database), in reverse order. Members repeat that,
    /// and so keep none of them after the commit.
    /// </summary>
    public void DropIn(Draft draft)
    {
        foreach (Item item in Enumerable.Reverse(_items))
        {
            Run(draft, $"DROP {item.Definition.Type} IF EXISTS temp.{item.Definition.Quoted}", []);
        }
    }

    /// <summary>
    /// True if the SQL may mention the name as a whole word; false only if it certainly does not. A string or a column that equals the name
    /// is a false match, which costs only time.
    /// </summary>
    private static bool HasName(string sql, string name)
    {
        // A quote within a name is doubled in the text.
        if (name == "" || name.AsSpan().ContainsAny("\"'`"))
        {
            return true;
        }

        for (int at = IndexFrom(0); at >= 0; at = IndexFrom(at + 1))
        {
            if (!IsOfWord(at - 1) && !IsOfWord(at + name.Length))
            {
                return true;
            }
        }

        return false;

        int IndexFrom(int start) => sql.IndexOf(name, start, StringComparison.OrdinalIgnoreCase);

        bool IsOfWord(int position) =>
            position >= 0 && position < sql.Length && (char.IsAsciiLetterOrDigit(sql[position]) || sql[position] == '_');
    }

    /// <summary>
    /// Runs a statement with positional values on a draft, like one of the application, so that it is recorded for the commit.
    /// </summary>
    private static void Run(Draft draft, string sql, object[] values)
    {
        StateParameters parameters = new();
        foreach (object value in values)
        {
            parameters.Add(new SqliteParameter("", value));
        }

        new StateReader(draft, sql, parameters).Close();
    }

    /// <summary>One temporary object: its definition and, for a table, the statements that insert its rows.</summary>
    private sealed record Item(SchemaObject Definition, List<(string Sql, object[] Values)> Rows)
    {
        /// <summary>Copies one temporary object from a connection, with its rows if it is a table.</summary>
        public static Item Of(SchemaObject definition, Database db) =>
            new(definition, definition.Type == "table" ? RowsOf(definition, db) : []);

        /// <summary>True if the definition of either object may mention the other, so that a draft needs both or neither.</summary>
        public bool IsConnectedWith(Item other) =>
            HasName(Definition.Sql, other.Definition.Name) || HasName(other.Definition.Sql, Definition.Name);

        /// <summary>
        /// Creates this object in a draft as a temporary one, and inserts its rows. A trigger whose table no longer exists is skipped.
        /// </summary>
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

            Rows.ForEach(row => Run(draft, row.Sql, row.Values));
        }

        /// <summary>Reads all rows of a temporary table, each as an INSERT statement with its values.</summary>
        private static List<(string Sql, object[] Values)> RowsOf(SchemaObject table, Database db)
        {
            // SQLite looks for a name among the temporary tables first.
            string[] columns = table.StoredColumnsIn(db);
            string list = string.Join(", ", columns);
            string usual = InsertOf(columns.Select(static _ => "?"));
            List<(string, object[])> rows = [];
            nint select = db.Prepare($"SELECT {list} FROM temp.{table.Quoted}");
            try
            {
                while (db.Step(select))
                {
                    // A text that no string can hold is passed as its bytes.
                    nint[] values = [.. columns.Select((_, i) => Sqlite3.sqlite3_column_value(select, i))];
                    string sql = Array.Exists(values, IsInvalidText)
                        ? InsertOf(values.Select(static value => IsInvalidText(value) ? "CAST(? AS TEXT)" : "?"))
                        : usual;
                    rows.Add((sql, Array.ConvertAll(values, Copy)));
                }

                return rows;
            }
            finally
            {
                _ = Sqlite3.sqlite3_finalize(select);
            }

            string InsertOf(IEnumerable<string> values) => $"INSERT INTO temp.{table.Quoted} ({list}) VALUES ({string.Join(", ", values)})";

            static object Copy(nint value) => IsInvalidText(value) ? Sqlite3.BytesOf(value).ToArray() : Database.ObjectOf(value);
        }

        /// <summary>
        /// True if one of SQLite's values is a text that is not valid UTF-8, which a .NET string cannot hold without changing it.
        /// </summary>
        private static bool IsInvalidText(nint value) =>
            Sqlite3.sqlite3_value_type(value) == Sqlite3.Text && !Utf8.IsValid(Sqlite3.BytesOf(value));
    }
}
