using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// A full-text index only marks the words of deleted rows, until all its segments are merged. Its layout is not part of the digest, so each
/// member may do that by itself.
/// </summary>
internal static class FullTextMerge
{
    private const int PagesInStep = 500;

    // Only FTS5 has the table _idx, and only FTS3 and FTS4 have _segdir.
    private const string Indexes = """
        SELECT fts.name, shadow.name = fts.name || '_idx' FROM pragma_table_list AS fts, pragma_table_list AS shadow
        WHERE fts.type = 'virtual' AND shadow.type = 'shadow' AND shadow.name IN (fts.name || '_idx', fts.name || '_segdir')
        """;

    /// <summary>In a transaction. Returns true if there is more to merge. Only FTS5 can do it in steps.</summary>
    public static bool Step(Database db, bool isFirst)
    {
        bool hasMore = false;
        foreach (object[] index in db.Query(Indexes))
        {
            string table = Database.Quote((string)index[0]);
            if (index[1] is 1L)
            {
                // A negative number begins a merge of all segments, and a positive one continues it. One change is the command itself.
                long before = Sqlite3.sqlite3_total_changes64(db.Handle);
                db.Execute($"INSERT INTO {table} ({table}, rank) VALUES ('merge', {(isFirst ? "-" : "")}{PagesInStep})");
                hasMore |= Sqlite3.sqlite3_total_changes64(db.Handle) - before > 1;
            }
            else if (isFirst)
            {
                db.Execute($"INSERT INTO {table} ({table}) VALUES ('optimize')");
            }
        }

        return hasMore;
    }
}
