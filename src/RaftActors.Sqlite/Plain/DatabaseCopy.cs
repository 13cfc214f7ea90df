using System.Globalization;
using System.Text;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Plain;

/// <summary>
/// Copies objects row by row into another database, as <c>VACUUM</c> does. So the copy has its own encoding and page size, and none of the
/// source's free space.
/// </summary>
internal sealed class DatabaseCopy(Database source, Database target, FileWork work)
{
    private const int RowsBetweenReports = 10_000;

    /// <summary>Of all that was copied, including rowids and the indexes of virtual tables.</summary>
    public ulong Hash { get; private set; }

    /// <summary>The rows of the application's ordinary tables.</summary>
    public long Rows { get; private set; }

    /// <summary>Tables come first, so that no trigger fires and each index is built once. The counters are set after their rows.</summary>
    public static IEnumerable<SchemaObject> InOrder(IEnumerable<SchemaObject> all) =>
        all.OrderBy(static item => item.IsOfSqlite ? 1 : item.HasPages || item.Type == "virtual" ? 0 : 2);

    public void Begin()
    {
        FileWork.Unprotect(target);
        target.Execute("PRAGMA writable_schema = ON; BEGIN");
    }

    public void Add(SchemaObject item)
    {
        work.Show($"copying {item.Name}");
        Hash = RowHash.Add(Hash, Encoding.UTF8.GetBytes(item.Sql));
        if (item.Type == "virtual")
        {
            // Only declared: the tables behind it are copied like any other, which also works if it stores no content.
            string name = Database.Literal(item.Name);
            target.Execute($"INSERT INTO sqlite_schema VALUES ('table', {name}, {name}, 0, {Database.Literal(item.Sql)})");
            return;
        }

        if (item.Name == SchemaObject.Sequences && target.Query($"PRAGMA table_info({item.Quoted})").Count > 0)
        {
            target.Execute($"DELETE FROM {item.Quoted}");
        }
        else
        {
            item.CreateIn(target);
        }

        if (item.HasPages)
        {
            CopyRows(item);
        }
    }

    public void Commit() => target.Execute("COMMIT; PRAGMA writable_schema = RESET");

    private void CopyRows(SchemaObject table)
    {
        string[] columns = table.StoredColumnsIn(source);
        string list = string.Join(", ", columns);
        nint read = source.Prepare($"SELECT {list} FROM {table.Quoted} NOT INDEXED");
        nint write = 0;
        try
        {
            string parameters = string.Join(", ", columns.Select(static _ => '?'));
            write = target.Prepare($"INSERT OR ABORT INTO {table.Quoted} ({list}) VALUES ({parameters})");
            long rows = 0;
            while (source.Step(read))
            {
                for (int i = 0; i < columns.Length; i++)
                {
                    Pass(sqlite3_column_value(read, i), write, i);
                }

                target.Step(write);
                work.ThrowIfCancelled();
                if (++rows % RowsBetweenReports == 0)
                {
                    work.Show(string.Create(CultureInfo.InvariantCulture, $"copying {table.Name}: {rows:N0} rows"));
                }
            }

            Rows += table is { Type: "table", IsOfSqlite: false } ? rows : 0;
        }
        finally
        {
            _ = sqlite3_finalize(read);
            _ = sqlite3_finalize(write);
        }
    }

    private void Pass(nint value, nint write, int column)
    {
        switch (sqlite3_value_type(value))
        {
            case Integer:
                target.Check(sqlite3_bind_int64(write, column + 1, sqlite3_value_int64(value)));
                break;
            case Float:
                target.Check(sqlite3_bind_double(write, column + 1, sqlite3_value_double(value)));
                break;
            case Text:
                target.Bind(write, column + 1, BytesOf(value), isText: true);
                break;
            case Blob:
                target.Bind(write, column + 1, BytesOf(value));
                break;
            default:
                target.Check(sqlite3_bind_null(write, column + 1));
                break;
        }

        Hash = RowHash.Add(Hash + 1, column, value);
    }
}
