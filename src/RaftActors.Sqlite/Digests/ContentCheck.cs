using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Digests;

/// <summary>Reads a whole database, to find damage and changes that no command has made.</summary>
internal static class ContentCheck
{
    // Comparing indexes with their tables reads at random, which is too slow once the file is not cached.
    private const long MaxPagesForIndexes = 65536;

    /// <summary>
    /// Unless the connection is in a transaction, each table is read in one of its own, so that the WAL can restart between them.
    /// </summary>
    /// <returns>What the rows add up to, less the stored sums, and the tables that differ. Null after a change of the schema.</returns>
    /// <exception cref="InvalidDataException">The file's structure or the runtime's records are damaged.</exception>
    public static (ulong Drift, List<string> Tables)? Run(Database db)
    {
        db.Execute("SAVEPOINT reading");
        long version = db.Number("PRAGMA schema_version");
        Schema schema = new(db, TableSum.ReadStored(db).ContainsKey(Schema.Statistics));
        string check = db.Number("PRAGMA page_count") <= MaxPagesForIndexes ? "integrity_check" : "quick_check";
        Dictionary<string, TableSum> summed = schema.Tables.Values.ToDictionary(static table => table.Name, StringComparer.Ordinal);
        (ulong Drift, List<string> Tables) found = (0, []);
        foreach (string name in schema.Physical)
        {
            db.Execute("RELEASE reading; SAVEPOINT reading");
            if (db.Number("PRAGMA schema_version") != version)
            {
                return null;
            }

            if (FindDamage(db, check, name) is { } what)
            {
                throw new InvalidDataException($"the table {name} is damaged: {string.Join(' ', what.Split('\n').Take(2))}");
            }

            ulong drift = summed.GetValueOrDefault(name)?.Compute(db) - TableSum.ReadStored(db).GetValueOrDefault(name) ?? 0;
            if (drift != 0)
            {
                found.Drift += name != TableSum.Records ? drift : throw new InvalidDataException("the runtime's records are damaged");
                found.Tables.Add(name);
            }
        }

        db.Execute("RELEASE reading");
        return found;
    }

    private static string? FindDamage(Database db, string check, string table)
    {
        try
        {
            return db.Query($"PRAGMA {check}({Database.Quote(table)})").Select(static row => (string)row[0]).FirstOrDefault(IsDamage);
        }
        catch (SqliteException e) when (e.SqliteErrorCode == ResultCodes.Error)
        {
            // The check computes generated columns, and one that was added later may fail for an old row. The sums cover that table.
            return null;
        }
    }

    // A value that does not fit its column may be on every member alike, and they must not all discard their state. The sums cover it.
    private static bool IsDamage(string message) =>
        message != "ok" && !message.Contains(" value in ", StringComparison.Ordinal);
}
