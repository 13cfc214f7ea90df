using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Digests;

/// <summary>
/// Records each row that the pre-update hook reports as a <see cref="RowChange"/>. Run in that order, without triggers and foreign keys,
/// these have the same effect under every version of SQLite.
/// </summary>
/// <remarks>SQLite's session extension is no alternative: not all of its builds have it, and it keeps neither rowids nor order.</remarks>
internal sealed unsafe class ChangedRows(Database db)
{
    private const int MaxBytes = 1 << 20;

    private readonly Dictionary<string, string> _texts = new(StringComparer.Ordinal);
    private List<RowChange>? _changes = [];
    private long _bytes;

    /// <summary>Null once the rows have been too large, or one could not be recorded.</summary>
    public IReadOnlyList<RowChange>? Changes => _changes;

    public int Count => _changes?.Count ?? 0;

    /// <summary>Goes back to an earlier <see cref="Count"/>, after a rollback.</summary>
    public void Truncate(int count) => _changes?.RemoveRange(count, _changes.Count - count);

    /// <summary>Begins a new recording.</summary>
    public void Clear()
    {
        _changes = [];
        _bytes = 0;
        _texts.Clear();
    }

    /// <summary>Only within the pre-update hook.</summary>
    /// <param name="table">Null for a table that has no sum, such as the index of a virtual table.</param>
    /// <param name="oldRowid">Null for an insert.</param>
    /// <param name="newRowid">Null for a delete.</param>
    public void Add(TableSum? table, long? oldRowid, long? newRowid)
    {
        if (_changes is null || table is not { AcceptsRowChanges: true })
        {
            _changes = null;
            return;
        }

        List<object?> values = [];
        List<string> columns = newRowid is null ? [] : AddNewValues(table, oldRowid, newRowid.Value, values);
        string name = Database.Quote(table.Name);
        if (oldRowid is not { } rowid)
        {
            Add($"INSERT OR ABORT INTO {name}({string.Join(',', columns)}) VALUES({string.Join(',', columns.Select(_ => '?'))})", values);
        }
        else if (newRowid is null)
        {
            Add($"DELETE FROM {name} WHERE {AddKey(table, rowid, values)}", values);
        }
        else if (columns.Count > 0)
        {
            string assignments = string.Join(',', columns.Select(static column => $"{column}=?"));
            Add($"UPDATE OR ABORT {name} SET {assignments} WHERE {AddKey(table, rowid, values)}", values);
        }
    }

    private static bool AreIdentical(nint left, nint right) =>
        sqlite3_value_type(left) == sqlite3_value_type(right) && sqlite3_value_type(left) switch
        {
            Integer => sqlite3_value_int64(left) == sqlite3_value_int64(right),
            Float => BitsOf(left) == BitsOf(right),
            _ => BytesOf(left).SequenceEqual(BytesOf(right)),
        };

    private static long BitsOf(nint real) => BitConverter.DoubleToInt64Bits(sqlite3_value_double(real));

    private void Add(string sql, List<object?> values)
    {
        // Thousands of rows mostly share one text.
        _bytes += sizeof(long) + (_texts.TryAdd(sql, sql) ? sql.Length : 0);
        _changes?.Add(new(_texts[sql], [.. values]));
    }

    /// <summary>Adds the values that are new or have changed, and returns the names of their columns.</summary>
    private List<string> AddNewValues(TableSum table, long? oldRowid, long newRowid, List<object?> values)
    {
        List<string> columns = [];
        if (table.HasRowid && oldRowid != newRowid)
        {
            columns.Add(TableSum.Rowid);
            values.Add(newRowid);
        }

        foreach ((int index, string name, _) in table.Columns)
        {
            nint value = ValueOf(index, isNew: true);
            if (oldRowid is null || !AreIdentical(ValueOf(index, isNew: false), value))
            {
                columns.Add(Database.Quote(name));
                values.Add(Copy(value));
            }
        }

        return columns;
    }

    /// <summary>
    /// Adds the values that identify the old row, and returns their condition. The rowid alone is not trusted, because no digest covers it.
    /// </summary>
    private string AddKey(TableSum table, long rowid, List<object?> values)
    {
        List<string> conditions = [];
        if (table.HasRowid)
        {
            conditions.Add($"{TableSum.Rowid}=?");
            values.Add(rowid);
        }

        foreach ((int index, string operand) in table.Key)
        {
            conditions.Add($"{operand} IS ?");
            values.Add(Copy(ValueOf(index, isNew: false)));
        }

        return string.Join(" AND ", conditions);
    }

    private nint ValueOf(int column, bool isNew)
    {
        nint value;
        int code = isNew ? sqlite3_preupdate_new(db.Handle, column, &value) : sqlite3_preupdate_old(db.Handle, column, &value);
        return code == ResultCodes.Ok ? value : throw new InsufficientMemoryException();
    }

    /// <summary>Ends the recording if the value is too large, or is a text that no string can hold exactly.</summary>
    private object? Copy(nint value)
    {
        int type = sqlite3_value_type(value);
        _bytes += sizeof(long) + (type is Text or Blob ? sqlite3_value_bytes(value) : 0);
        if (_bytes > MaxBytes || (type == Text && !System.Text.Unicode.Utf8.IsValid(BytesOf(value))))
        {
            _changes = null;
            return null;
        }

        return type is Integer or Float or Text or Blob ? Database.ObjectOf(value) : null;
    }
}
