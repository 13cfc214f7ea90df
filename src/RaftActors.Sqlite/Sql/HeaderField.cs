using RaftActors.Features.Tables;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// A number in the header of a SQLite file that belongs to the application. A store uses its own header for its format, so it keeps the
/// application's numbers among the runtime's records.
/// </summary>
/// <param name="Name">The name of its pragma.</param>
/// <param name="Number">The second byte of its record's key.</param>
internal sealed record HeaderField(string Name, byte Number)
{
    private static readonly string QueueKey = $"x'{RecordKeys.WriteQueue:X2}'";

    public static IReadOnlyList<HeaderField> All { get; } = [new("user_version", 0), new("application_id", 1)];

    /// <summary>A query of a store that answers like the pragma.</summary>
    public string ReadSql => $"SELECT coalesce((SELECT value FROM main.{TableSum.Records} WHERE key = {Key}), 0) AS {Name}";

    private string Key => $"x'{Convert.ToHexString([RecordKeys.HeaderFields, Number])}'";

    /// <summary>Null for any other pragma.</summary>
    public static HeaderField? Named(string? pragma) =>
        All.FirstOrDefault(field => field.Name.Equals(pragma, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Whether the store is that of a <c>RaftDatabase</c> whose application has set a field. Only that has the record of a write queue.
    /// Another state machine may have fields from an import, but cannot use them.
    /// </summary>
    public static bool AreUsedIn(Database store) => store.Query($"SELECT 1 FROM {TableSum.Records} WHERE key = {QueueKey}") is not []
        && All.Any(header => store.Number(header.ReadSql) != 0);

    /// <summary>Gives a new store the record of an empty write queue, so that it counts as that of a <c>RaftDatabase</c>.</summary>
    public static void UseIn(Database store) => store.Execute($"INSERT INTO {TableSum.Records} VALUES ({QueueKey}, x'0000')");

    /// <summary>A statement that sets it in a store.</summary>
    public string WriteSql(int value) => FormattableString.Invariant($"REPLACE INTO main.{TableSum.Records} VALUES ({Key}, {value})");

    public void CopyToStore(Database plain, Database store)
    {
        if (plain.Number($"PRAGMA {Name}") is not 0 and var value)
        {
            store.Execute(WriteSql((int)value));
        }
    }

    public void CopyToPlainFile(Database store, Database plain) =>
        plain.Execute(FormattableString.Invariant($"PRAGMA {Name} = {store.Number(ReadSql)}"));
}
