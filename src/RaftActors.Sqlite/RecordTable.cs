using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite;

/// <summary>The runtime's records.</summary>
internal sealed class RecordTable(Database db, RedoLog redo)
{
    // A LIMIT with a parameter would make SQLite prepare the statement again for each call.
    public const string ScanSql = $"SELECT key, value FROM {Table} WHERE key >= ? AND key < ? ORDER BY key";

    private const string Table = TableSum.Records;
    private const string PutSql = $"REPLACE INTO {Table} VALUES (?, ?)";
    private const string DeleteSql = $"DELETE FROM {Table} WHERE key = ?";
    private const string DeleteRangeSql = $"DELETE FROM {Table} WHERE key >= ? AND key < ?";

    private readonly nint _get = db.Keep($"SELECT value FROM {Table} WHERE key = ?");
    private readonly nint _put = db.Keep(PutSql);
    private readonly nint _delete = db.Keep(DeleteSql);
    private readonly nint _deleteRange = db.Keep(DeleteRangeSql);
    private readonly nint _scan = db.Keep(ScanSql);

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

    public void Delete(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before)
    {
        db.Bind(_deleteRange, 1, from);
        db.Bind(_deleteRange, 2, before);
        db.Step(_deleteRange);
        redo.Add(DeleteRangeSql, from, before);
    }

    public List<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        Scan(db, _scan, from, before, limit);

    /// <summary>Runs a prepared <see cref="ScanSql"/> of any connection.</summary>
    public static List<KeyValuePair<byte[], byte[]>> Scan(
        Database db, nint scan, ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        db.Bind(scan, 1, from);
        db.Bind(scan, 2, before);
        List<KeyValuePair<byte[], byte[]>> records = [];
        while (records.Count < limit && db.Step(scan))
        {
            records.Add(new(Column(scan, 0), Column(scan, 1)));
        }

        _ = sqlite3_reset(scan);
        return records;
    }

    private static byte[] Column(nint statement, int column) => BytesOf(sqlite3_column_value(statement, column)).ToArray();
}
