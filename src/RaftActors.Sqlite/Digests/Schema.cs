using System.Runtime.InteropServices;
using System.Text;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Digests;

/// <summary>What the digest knows of a database's schema.</summary>
internal sealed class Schema
{
    public const string Statistics = "sqlite_stat1";

    /// <param name="db">The connection.</param>
    /// <param name="withStatistics">They have a sum since the first ANALYZE. Those that came with an imported file have none.</param>
    public Schema(Database db, bool withStatistics)
    {
        HashSet<string> hidden = new(StringComparer.Ordinal) { TableSum.Records, "sqlite_sequence" };
        foreach (object[] row in db.Query("PRAGMA main.table_list"))
        {
            (string name, string type) = ((string)row[1], (string)row[2]);
            if (type is "table" or "shadow")
            {
                Physical.Add(name);
            }

            if (type is "shadow")
            {
                hidden.Add(name);
            }

            // The other tables behind a virtual table hold its index, whose layout is not logical content.
            if (type is "table" ? !name.StartsWith("sqlite_", StringComparison.Ordinal) || (withStatistics && name == Statistics)
                : type is "shadow" && name.EndsWith("_content", StringComparison.Ordinal))
            {
                TableSum table = new(db, name, hasRowid: row[4] is 0L) { IsShadow = type is "shadow" };
                Tables.Add(table.Seed, table);
            }
        }

        // By tokens, because line ends and indentation in the application's source differ between builds.
        foreach (object[] row in db.Query("SELECT name, sql FROM sqlite_schema WHERE sql NOT NULL"))
        {
            if (!hidden.Contains((string)row[0]))
            {
                List<string> tokens = SqlTokens.Of(Encoding.UTF8.GetBytes((string)row[1])).ConvertAll(static token => token.TrimStart('"'));
                Hash += tokens.Aggregate(0UL, static (hash, token) => RowHash.Add(hash, Encoding.UTF8.GetBytes(token)));
                TablesCallChanges |= tokens is ["CREATE", "TABLE", ..] && CallsChanges(tokens);
                if (tokens is ["CREATE", "TABLE", ..] && HasDeferredKey(tokens))
                {
                    TablesWithDeferredKeys.Add((string)row[0]);
                }
            }
        }
    }

    /// <summary>The tables that have a sum, including that of the runtime, by <see cref="TableSum.Seed"/>.</summary>
    public Dictionary<ulong, TableSum> Tables { get; } = [];

    /// <summary>The names of all tables that have pages.</summary>
    public List<string> Physical { get; } = [];

    /// <summary>Of the application's tables, indexes, views and triggers; 0 if there are none.</summary>
    public ulong Hash { get; }

    /// <summary>A default or a check may call <c>changes()</c>. SQLite does not report such a call when it prepares a statement.</summary>
    public bool TablesCallChanges { get; }

    public List<string> TablesWithDeferredKeys { get; } = [];

    public static bool HasDeferredKey(List<string> tokens) => CollectionsMarshal.AsSpan(tokens).IndexOf(["INITIALLY", "DEFERRED"]) >= 0;

    public bool IsSummed(string table) => Tables.ContainsKey(TableSum.SeedOf(Encoding.UTF8.GetBytes(table)));

    private static bool CallsChanges(List<string> tokens) => CollectionsMarshal.AsSpan(tokens).IndexOf(["CHANGES", "(", ")"]) >= 0;
}
