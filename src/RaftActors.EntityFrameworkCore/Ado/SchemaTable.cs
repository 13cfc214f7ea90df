using System.Data;
using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using static System.Data.Common.SchemaTableColumn;
using static System.Data.Common.SchemaTableOptionalColumn;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Describes a result as Microsoft.Data.Sqlite does. <c>DataTable.Load</c> takes its types and keys from that.</summary>
internal static class SchemaTable
{
    private const string DataTypeName = "DataTypeName";

    private const string UniqueIndex = """
        SELECT 1 FROM pragma_index_list(@table) AS list
        WHERE list."unique" AND (SELECT min(name = @column) FROM pragma_index_info(list.name))
        """;

    private static readonly (string Name, Type Type)[] Layout =
    [
        (ColumnName, typeof(string)), (ColumnOrdinal, typeof(int)), (ColumnSize, typeof(int)), (NumericPrecision, typeof(short)),
        (NumericScale, typeof(short)), (IsUnique, typeof(bool)), (IsKey, typeof(bool)), (BaseServerName, typeof(string)),
        (BaseCatalogName, typeof(string)), (BaseColumnName, typeof(string)), (BaseSchemaName, typeof(string)),
        (BaseTableName, typeof(string)), (DataType, typeof(Type)), (DataTypeName, typeof(string)), (AllowDBNull, typeof(bool)),
        (IsAliased, typeof(bool)), (IsExpression, typeof(bool)), (IsAutoIncrement, typeof(bool)), (IsLong, typeof(bool)),
    ];

    /// <param name="reader">A reader that has a result.</param>
    /// <param name="origins">Null if they are not known. What depends on them is then NULL.</param>
    /// <param name="connection">The reader's connection.</param>
    public static DataTable Of(DbDataReader reader, ColumnOrigin?[]? origins, DbConnection connection)
    {
        DataTable table = new("SchemaTable") { Locale = CultureInfo.InvariantCulture };
        Array.ForEach(Layout, column => table.Columns.Add(column.Name, column.Type));
        for (int i = 0; i < reader.FieldCount; i++)
        {
            DataRow row = table.Rows.Add(reader.GetName(i), i, -1);
            row[BaseServerName] = connection.DataSource;
            row[DataType] = reader.GetFieldType(i);
            row[DataTypeName] = reader.GetDataTypeName(i);
            if (origins is not null)
            {
                AddOrigin(row, origins[i], connection);
            }
        }

        return table;
    }

    private static void AddOrigin(DataRow row, ColumnOrigin? origin, DbConnection connection)
    {
        bool isAliased = origin?.Column != (string)row[ColumnName];
        row[IsAliased] = isAliased;
        row[IsExpression] = origin is null;
        if (origin is null)
        {
            return;
        }

        row[BaseCatalogName] = connection.Database;
        row[BaseTableName] = origin.Table;
        row[BaseColumnName] = origin.Column;
        row[IsUnique] = !isAliased && Ask(connection, UniqueIndex, origin) is not null;
        row[DataType] = SqlValues.TypeOf((string)(Ask(connection, CommonestType(origin), origin) ?? row[DataTypeName]));
        if (origin.Constraints is { } constraints)
        {
            row[IsKey] = constraints.IsKey;
            row[AllowDBNull] = isAliased || !constraints.IsNotNull;
            row[IsAutoIncrement] = constraints.IsAutoIncrement;
        }
    }

    private static string CommonestType(ColumnOrigin origin) => $"""
        SELECT class FROM (SELECT typeof({Database.Quote(origin.Column)}) AS class FROM {Database.Quote(origin.Table)})
        WHERE class <> 'null' GROUP BY class ORDER BY count(*) DESC
        """;

    private static object? Ask(DbConnection connection, string sql, ColumnOrigin origin)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.Parameters.Add(new SqliteParameter("table", origin.Table));
        command.Parameters.Add(new SqliteParameter("column", origin.Column));
        return command.ExecuteScalar();
    }
}
