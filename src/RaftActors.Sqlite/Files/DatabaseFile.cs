using RaftActors.Disk;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>Opens or creates <c>state.db</c>. Only <see cref="ComputedIndexes"/> can take a time that depends on its size.</summary>
/// <remarks>
/// A SQLite database in WAL mode. Its <c>application_id</c> is 0x52414654 ("RAFT"), and its <c>user_version</c> is the format, 1. Beside
/// the application's tables it has the table <c>_raft</c>: see <see cref="TableSum.Records"/>.
/// </remarks>
internal static class DatabaseFile
{
    public const string Name = "state.db";
    public const int ApplicationId = 0x52414654;

    private const int Format = 1;

    // The page that holds the lock bytes is in neither file. SQLite allows the same slack when it makes this check in a checkpoint.
    private const int UnwrittenBytes = 65536;

    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="NotSupportedException">A later release has written it.</exception>
    public static Database Open(string file, StoreOptions options)
    {
        using WriteAccess access = new(file);
        Database db = new(file, Database.ReadWrite | Database.Create, PacedVfs.Over(ClockVfs.Over(options.Vfs)));
        try
        {
            OwnerOnly.RestrictSqlite(file);
            Check(db);
            db.Execute("PRAGMA checkpoint_fullfsync = ON");
            if (!Vfs.CanCreateTemporaryFile(options.Vfs))
            {
                // As in a container with a read-only root. The first large command would stop every member, also after a restart.
                db.Execute("PRAGMA temp_store = MEMORY");
            }

            if (db.Number("PRAGMA page_count") == 0)
            {
                // Only an empty file can be given the page map that lets it shrink.
                db.Execute("PRAGMA auto_vacuum = INCREMENTAL");
            }

            if (db.Query("PRAGMA journal_mode = WAL")[0][0] is not "wal")
            {
                throw new IOException($"the file system of {file} does not support SQLite's write-ahead log");
            }

            db.Execute("PRAGMA synchronous = NORMAL");
            if (db.Number("PRAGMA application_id") != ApplicationId)
            {
                // Some applications parse every definition themselves, and take an underscore only in a quoted name.
                db.Execute($"""
                    BEGIN IMMEDIATE;
                    CREATE TABLE IF NOT EXISTS "{TableSum.Records}" (key BLOB PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
                    PRAGMA application_id = {ApplicationId};
                    PRAGMA user_version = {Format};
                    COMMIT
                    """);
            }

            if (db.Query($"PRAGMA table_info({TableSum.Records})").Count != 2)
            {
                throw new InvalidDataException($"it lacks the runtime's table {TableSum.Records}");
            }

            if (ComputedIndexes.Refresh(db) is { } previous)
            {
                options.OnOtherSqlite?.Invoke(previous);
            }

            db.EnforceForeignKeys(true);
            db.BeDefensive();
            return db;
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }

    private static void Check(Database db)
    {
        // The first read recovers the WAL.
        long bytes = db.Number("PRAGMA page_count") * db.Number("PRAGMA page_size");
        if (bytes > 0 && !db.MainFileStartsWith("SQLite format 3\0"u8))
        {
            throw new InvalidDataException($"{Name} is not a database");
        }

        if (bytes > db.MainBytes + db.WalBytes + UnwrittenBytes)
        {
            throw new InvalidDataException($"{Name} is truncated: it has {db.MainBytes} of {bytes} bytes");
        }

        if (db.Number("PRAGMA application_id") == ApplicationId && db.Number("PRAGMA user_version") is > Format and var format)
        {
            throw new NotSupportedException($"{Name} has format {format}, of a later release of RaftActors");
        }
    }
}
