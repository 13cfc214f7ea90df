using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite;

/// <summary>One member's database.</summary>
internal sealed class SqliteStore : IStateStore
{
    private readonly string _file;
    private Exception? _failure;

    public SqliteStore(string directory)
    {
        _file = Path.Combine(directory, "state.db");
        try
        {
            Open();
        }
        catch (SqliteException e) when (e.SqliteErrorCode is 11 or 26)
        {
            Connection.Dispose();
            throw new InvalidDataException(e.Message, e);
        }
    }

    public SqliteConnection Connection { get; private set; } = null!;

    public SqliteTransaction? Transaction { get; private set; }

    public ulong Digest => 0;

    public Exception? Failure => _failure;

    public void BeginBatch() => Transaction = Connection.BeginTransaction();

    public void BeginCommand(EntryId id, DateTimeOffset now) => Run("SAVEPOINT command");

    public void EndCommand(bool keepChanges) => Run(keepChanges ? "RELEASE command" : "ROLLBACK TO command; RELEASE command");

    public void CommitBatch()
    {
        Transaction!.Commit();
        Transaction = null;
    }

    public Task SyncAsync()
    {
        Run("PRAGMA wal_checkpoint(FULL)");
        return Task.CompletedTask;
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => (byte[]?)Run("SELECT value FROM _raft WHERE key = $0", key.ToArray());

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Run("REPLACE INTO _raft VALUES ($0, $1)", key.ToArray(), value.ToArray());

    public void Delete(ReadOnlySpan<byte> key) => Run("DELETE FROM _raft WHERE key = $0", key.ToArray());

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        using SqliteCommand command =
            Command("SELECT key, value FROM _raft WHERE key >= $0 AND key < $1 ORDER BY key LIMIT $2", [from.ToArray(), before.ToArray(), limit]);
        using SqliteDataReader rows = command.ExecuteReader();
        List<KeyValuePair<byte[], byte[]>> records = [];
        while (rows.Read())
        {
            records.Add(new((byte[])rows[0], (byte[])rows[1]));
        }

        return records;
    }

    public async Task ExportAsync(Stream destination, CancellationToken cancellationToken)
    {
        string copy = $"{_file}.export";
        File.Delete(copy);
        Run("VACUUM INTO $0", copy);
        await using FileStream file = new(copy, FileMode.Open, FileAccess.Read, FileShare.None, 1 << 16, FileOptions.DeleteOnClose);
        await file.CopyToAsync(destination, cancellationToken).ConfigureAwait(false);
    }

    public async Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        Connection.Dispose();
        await using (FileStream file = File.Create(_file))
        {
            await source.CopyToAsync(file, cancellationToken).ConfigureAwait(false);
        }

        Open();
    }

    public void Dispose() => Connection.Dispose();

    private void Open()
    {
        Connection = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = _file, Pooling = false }.ToString());
        Connection.Open();
        Run("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
        Run("CREATE TABLE IF NOT EXISTS _raft (key BLOB PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID");
    }

    private object? Run(string sql, params object[] values)
    {
        using SqliteCommand command = Command(sql, values);
        try
        {
            return command.ExecuteScalar();
        }
        catch (SqliteException e)
        {
            throw _failure ??= e.SqliteErrorCode is 11 or 26 ? new InvalidDataException(e.Message, e) : e;
        }
    }

    private SqliteCommand Command(string sql, object[] values)
    {
        SqliteCommand command = Connection.CreateCommand();
        command.CommandText = sql;
        for (int i = 0; i < values.Length; i++)
        {
            command.Parameters.AddWithValue($"${i}", values[i]);
        }

        return command;
    }
}
