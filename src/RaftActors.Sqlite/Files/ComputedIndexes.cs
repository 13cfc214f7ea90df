using System.Buffers.Binary;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>Rebuilds the indexes whose entries SQLite computes, if another version of it has written the file.</summary>
/// <remarks>
/// Versions give some expressions different values, such as the text of a REAL. Queries would then miss rows, and every updated member
/// would find its store damaged, as well as each copy that it fetches.
/// </remarks>
internal static class ComputedIndexes
{
    // SQLite stores its version here whenever it writes the first page: https://sqlite.org/fileformat2.html.
    private const int VersionOffset = 96;

    // Partial indexes, and those on an expression or a virtual generated column.
    private const string Names = """
        SELECT list.name FROM sqlite_schema AS owner, pragma_index_list(owner.name) AS list
        WHERE owner.type = 'table' AND (list.partial OR EXISTS (
            SELECT 1 FROM pragma_index_info(list.name) AS part
            WHERE part.cid = -2 OR part.cid IN (SELECT cid FROM pragma_table_xinfo(owner.name) WHERE hidden = 2)))
        """;

    /// <param name="db">The writer, before its first batch.</param>
    /// <returns>The version that had written the file; null if it is this one.</returns>
    public static string? Refresh(Database db)
    {
        int previous = VersionThatWrote(db);
        if (previous == SqliteLibrary.Version)
        {
            return null;
        }

        db.Execute("BEGIN IMMEDIATE");
        foreach (object[] name in db.Query(Names))
        {
            Rebuild(db, (string)name[0], previous);
        }

        // This writes the first page, and with it the version.
        db.Execute($"PRAGMA application_id = {DatabaseFile.ApplicationId}; COMMIT");
        return SqliteLibrary.NameOf(previous);
    }

    private static int VersionThatWrote(Database db)
    {
        Span<byte> version = stackalloc byte[sizeof(int)];
        db.Execute("BEGIN");
        PinnedPages.Of(db, () => db.Execute("COMMIT; BEGIN; PRAGMA schema_version")).Read(version, VersionOffset);
        db.Execute("COMMIT");
        return BinaryPrimitives.ReadInt32BigEndian(version);
    }

    private static void Rebuild(Database db, string index, int previous)
    {
        db.Execute("SAVEPOINT rebuilding");
        try
        {
            db.Execute($"REINDEX main.{Database.Quote(index)}");
        }
        catch (SqliteException e) when (e.SqliteErrorCode == ResultCodes.Constraint)
        {
            // With its old entries the index would look damaged, and every member would discard its state.
            throw new NotSupportedException(
                $"the rows violate the unique index {index} with SQLite {SqliteLibrary.NameOf(SqliteLibrary.Version)}. Return to "
                + $"{SqliteLibrary.NameOf(previous)}, and change or drop that index first",
                e);
        }
        catch (SqliteException e) when (ResultCodes.IsOfStatement(e))
        {
            // This version may lack a function of the index. It then refuses to write to that table, and can still serve all else.
            db.Execute("ROLLBACK TO rebuilding");
        }

        db.Execute("RELEASE rebuilding");
    }
}
