using Dapper;
using Microsoft.Data.Sqlite;

namespace Reservations;

/// <summary>A SQLite file. Thread-safe.</summary>
public sealed class Database : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SqliteConnection _connection;

    public Database(string file, string schema)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        _connection = new SqliteConnection($"Data Source={file};Foreign Keys=True");
        _connection.Open();
        _connection.Execute($"PRAGMA journal_mode = WAL; {schema}");
    }

    /// <summary>Runs the statements in one transaction.</summary>
    public void Write(string sql, object values)
    {
        lock (_gate)
        {
            using SqliteTransaction transaction = _connection.BeginTransaction();
            _connection.Execute(sql, values, transaction);
            transaction.Commit();
        }
    }

    public List<T> Read<T>(string sql, object? values = null)
    {
        lock (_gate)
        {
            return _connection.Query<T>(sql, values).AsList();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _connection.Dispose();
        }
    }
}
