using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Native;

/// <summary>The column of a table that a column of a result is taken from.</summary>
/// <param name="Table">The table's name.</param>
/// <param name="Column">The column's name in that table.</param>
/// <param name="Constraints">Null for a table-valued function.</param>
internal sealed record ColumnOrigin(string Table, string Column, (bool IsNotNull, bool IsKey, bool IsAutoIncrement)? Constraints)
{
    /// <summary>Null for an expression.</summary>
    public static unsafe ColumnOrigin? Of(Database db, nint statement, int ordinal)
    {
        byte* table = sqlite3_column_table_name(statement, ordinal);
        byte* column = sqlite3_column_origin_name(statement, ordinal);
        if (table is null || column is null)
        {
            return null;
        }

        int notNull, key, autoIncrement;
        int code = sqlite3_table_column_metadata(db.Handle, null, table, column, null, null, &notNull, &key, &autoIncrement);
        return new(StringOf(table)!, StringOf(column)!, code == ResultCodes.Ok ? (notNull != 0, key != 0, autoIncrement != 0) : null);
    }
}
