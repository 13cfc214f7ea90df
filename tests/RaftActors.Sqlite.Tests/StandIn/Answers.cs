using System.Data;
using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Makes drawn calls on a command and its reader, and writes down all that an application could see of them.</summary>
internal static class Answers
{
    private static readonly Func<DbDataReader, int, object?>[] Getters =
    [
        (r, i) => r.GetBoolean(i), (r, i) => r.GetByte(i), (r, i) => r.GetChar(i), (r, i) => r.GetInt16(i), (r, i) => r.GetInt32(i),
        (r, i) => r.GetInt64(i), (r, i) => r.GetFloat(i), (r, i) => r.GetDouble(i), (r, i) => r.GetDecimal(i), (r, i) => r.GetString(i),
        (r, i) => r.GetGuid(i), (r, i) => r.GetDateTime(i), (r, i) => r.IsDBNull(i), (r, i) => r.GetValue(i + r.FieldCount),
        Of<sbyte>, Of<ushort>, Of<uint>, Of<ulong>, Of<int?>, Of<bool?>, Of<decimal?>, Of<DayOfWeek>, Of<byte[]>, Of<object>, Of<DBNull>,
        Of<DateTime?>, Of<DateTimeOffset>, Of<DateOnly>, Of<TimeOnly>, Of<TimeSpan>, Of<Uri>,
    ];

    // These may also be asked before the first row and after the last.
    private static readonly Func<DbDataReader, int, object?>[] Questions =
    [
        (r, i) => r.GetName(i), (r, i) => r.GetFieldType(i), (r, i) => r.GetDataTypeName(i), (r, i) => r[i], (r, _) => r.HasRows,
        (r, i) => r.GetOrdinal(r.GetName(i)), (r, i) => r.GetOrdinal(r.GetName(i).ToUpperInvariant()), (r, _) => r.GetOrdinal("missing"),
        (r, _) => r.GetName(-1), (r, _) => (r.Depth, r.VisibleFieldCount, r.IsClosed),
    ];

    /// <summary>The same seed makes the same calls for as long as they have the same answers.</summary>
    public static async Task<string> ExecuteAsync(DbCommand command, int seed, bool readsAll, bool countsRows)
    {
        Random random = new(seed);
        bool isAsync = random.Next(2) == 0;
        switch (readsAll ? -1 : random.Next(4))
        {
            case 0:
                return Count(isAsync ? await command.ExecuteNonQueryAsync() : Blocking(command.ExecuteNonQuery));
            case 1:
                return Show(isAsync ? await command.ExecuteScalarAsync() : Blocking(command.ExecuteScalar));
        }

        CommandBehavior behavior = (CommandBehavior)random.Next((int)CommandBehavior.CloseConnection);
        DbDataReader reader = isAsync ? await command.ExecuteReaderAsync(behavior) : Blocking(() => command.ExecuteReader(behavior));
        bool isQuery = !readsAll && command.CommandText.StartsWith("SELECT", StringComparison.Ordinal);
        string results = Read(reader, random, isQuery);
        await (random.Next(2) == 0 ? reader.DisposeAsync() : command.DisposeAsync());
        return $"{results}\n{Count(reader.RecordsAffected)} {reader.IsClosed} {Try(() => reader.FieldCount)} {Try(() => reader.Read())}";

        string Count(int rows) => countsRows ? $"{rows} rows" : $"is a query: {rows < 0}";
    }

    public static string Show(object? value) => value switch
    {
        null => "null",
        SqliteException e => $"error {e.SqliteErrorCode} {e.SqliteExtendedErrorCode} {e.Message}",

        // Microsoft.Data.Sqlite throws either for a wrong ordinal, depending on what it has cached.
        IndexOutOfRangeException or ArgumentOutOfRangeException => "error out of range",
        Exception e => $"error {e.GetType().Name}",
        byte[] bytes => $"x'{Convert.ToHexString(bytes)}'",
        object?[] row => $"({string.Join(", ", row.Select(Show))})",
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        _ => FormattableString.Invariant($"{value.GetType().Name} {value}"),
    };

    private static T Blocking<T>(Func<T> call) => call();

    private static object? Of<T>(DbDataReader reader, int ordinal) => reader.GetFieldValue<T>(ordinal);

    private static string Read(DbDataReader reader, Random random, bool isQuery)
    {
        List<string> lines = [];
        if (isQuery && random.Next(3) == 0)
        {
            using DataTable schema = reader.GetSchemaTable()!;
            schema.Columns.Remove(SchemaTableOptionalColumn.BaseServerName);
            lines.AddRange(schema.Select().Select(column => Show(column.ItemArray)));
        }

        do
        {
            Ask(Questions);
            while (reader.Read())
            {
                object[] row = new object[reader.FieldCount];
                lines.Add($"{reader.GetValues(row)} {Show(row)}");
                Ask(Questions);

                // Last, because SQLite converts the value in place.
                Ask(Getters);
            }

            Ask(Questions);
        }
        while (reader.NextResult());
        return string.Join('\n', lines);

        void Ask(Func<DbDataReader, int, object?>[] calls)
        {
            int call = random.Next(calls.Length), column = random.Next(reader.FieldCount);
            lines.Add($"{(calls == Getters ? "getter" : "question")} {call} of column {column}: {Try(() => calls[call](reader, column))}");
        }
    }

    private static string Try(Func<object?> call)
    {
        try
        {
            return Show(call());
        }
        catch (Exception e)
        {
            return Show(e);
        }
    }
}
