using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite;

/// <summary>The runtime's records.</summary>
internal sealed class RecordTable(Database db, RedoLog redo)
{
    private const string Table = TableSum.Records;
    private const string PutSql = $"REPLACE INTO {Table} VALUES (?, ?)";
    private const string DeleteSql = $"DELETE FROM {Table} WHERE key = ?";

    private readonly nint _get = db.Keep($"SELECT value FROM {Table} WHERE key = ?");
    private readonly nint _put = db.Keep(PutSql);
    private readonly nint _delete = db.Keep(DeleteSql);

    // A LIMIT with a parameter would make SQLite prepare the statement again for each call.
    private readonly nint _scan = db.Keep($"SELECT key, value FROM {Table} WHERE key >= ? AND key < ? ORDER BY key");

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        db.Bind(_get, 1, key);
        byte[]? value = db.Step(_get) ? Column(_get, 0) : null;
        _ = sqlite3_reset(_get);
        return value;
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        db.Bind(_put, 1, key);
        db.Bind(_put, 2, value);
        db.Step(_put);
        redo.Add(PutSql, key, value);
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        db.Bind(_delete, 1, key);
        db.Step(_delete);
        redo.Add(DeleteSql, key);
    }

    public List<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        db.Bind(_scan, 1, from);
        db.Bind(_scan, 2, before);
        List<KeyValuePair<byte[], byte[]>> records = [];
        while (records.Count < limit && db.Step(_scan))
        {
            records.Add(new(Column(_scan, 0), Column(_scan, 1)));
        }

        _ = sqlite3_reset(_scan);
        return records;
    }

    private static byte[] Column(nint statement, int column) => BytesOf(sqlite3_column_value(statement, column)).ToArray();
}
