using System.Data.Common;
using Microsoft.EntityFrameworkCore.Metadata;

namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>The rows of a seeded database. Rewriting the tables that a test has changed is much quicker than seeding again.</summary>
internal sealed class SeedRows
{
    private readonly DbConnection _connection;

    // Returns each row of the database as the name of its table and the statement that inserts it.
    private readonly string _dump;
    private readonly ILookup<string, string> _inserts;

    public SeedRows(DbContext context, DbConnection connection)
    {
        IEnumerable<ITable> tables = context.GetService<IDesignTimeModel>().Model.GetRelationalModel().Tables;
        _connection = connection;
        _dump = string.Join(" UNION ALL ", tables.Select(table =>
        {
            string[] columns = [.. table.Columns.Where(column => column.ComputedColumnSql is null).Select(column => $"\"{column.Name}\"")];
            string values = string.Join(" || ',' || ", columns.Select(column => $"quote({column})"));
            return $"""
                SELECT '{table.Name}', 'INSERT INTO "{table.Name}" ({string.Join(',', columns)}) VALUES (' || {values} || ');'
                FROM "{table.Name}"
                """;
        }));
        _inserts = Read();
    }

    public void Restore()
    {
        ILookup<string, string> now = Read();
        string script = string.Concat(
            from table in now.Concat(_inserts).Select(rows => rows.Key).Distinct()
            where !now[table].Order().SequenceEqual(_inserts[table].Order())
            select $"DELETE FROM \"{table}\";{string.Concat(_inserts[table])}");
        if (script != "")
        {
            using DbCommand command = _connection.CreateCommand();
            command.CommandText = $"PRAGMA foreign_keys = OFF;{script}PRAGMA foreign_keys = ON";
            command.ExecuteNonQuery();
        }
    }

    private ILookup<string, string> Read()
    {
        using DbCommand command = _connection.CreateCommand();
        command.CommandText = _dump;
        using DbDataReader reader = command.ExecuteReader();
        return reader.Cast<DbDataRecord>().ToLookup(row => row.GetString(0), row => row.GetString(1));
    }
}
