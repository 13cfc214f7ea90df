using System.Data.Common;
using RaftActors.Storage;

namespace RaftActors.Internal.Databases;

/// <summary>Classifies the errors of file systems, SQLite and PostgreSQL, each of which reports the same trouble in its own way.</summary>
internal static class StorageTrouble
{
    private const int WouldBlock = 11;
    private const int WouldBlockMacOs = 35;
    private const int SharingViolationWindows = unchecked((int)0x80070020);
    private const int ReadOnlyFileSystem = 30;
    private const int WriteProtectWindows = unchecked((int)0x80070013);
    private const string PostgreSqlInsufficientResources = "53";
    private const string PostgreSqlDiskFull = "53100";
    private const string PostgreSqlReadOnly = "25006";
    private const string PostgreSqlDataCorrupted = "XX001";

    // Extended codes of SQLITE_IOERR. SQLite reports an exceeded quota as a failed write, and rolls the transaction back.
    private const int SqliteWrite = 778;
    private const int SqliteNoMemory = 3082;
    private const int SqliteSharedMemoryOpen = 4618;
    private const int SqliteSharedMemorySize = 4874;
    private const int SqliteSharedMemoryMap = 5386;

    // The write-ahead log's assembly and this one do not reference each other.
    private const string WalFailed = "RaftActors.Journal.JournalFailedException";
    private const string WalDamaged = "RaftActors.Journal.JournalDamagedException";

    /// <summary>Whether the disk is full, or a quota is exceeded.</summary>
    public static bool IsFull(Exception? cause) => Any(cause, static e =>
        Shortages.IsOfSpace(e) || e is DbException { SqlState: PostgreSqlDiskFull } || Says(e, "database or disk is full"));

    /// <summary>
    /// Whether disk space, file descriptors, memory or connections have run out, so that a later attempt may succeed. A failed fsync is
    /// never a shortage, whatever its error code: what the disk holds is unknown after it.
    /// </summary>
    public static bool IsShortage(Exception? cause) =>
        !Any(cause, static e => e.GetType().FullName is WalFailed)
        && (IsFull(cause) || Any(cause, static e => Shortages.IsAny(e) || (e is DbException db && IsDatabaseShortage(db))));

    /// <summary>Whether stored data is damaged.</summary>
    public static bool IsDamage(Exception? cause) => Any(cause, static e =>
        e is JournalCorruptException or DbException { SqlState: PostgreSqlDataCorrupted }
        || e.GetType().FullName is WalDamaged
        || Says(e, "database disk image is malformed")
        || Says(e, "file is not a database"));

    /// <summary>Whether a disk or a database has failed, or has not answered.</summary>
    public static bool IsFailedAccess(Exception? cause) =>
        Any(cause, static e => e is IOException or DbException or TimeoutException or Akka.Actor.AskTimeoutException);

    /// <summary>
    /// Whether a read may have failed although the stored data is intact. Such data must not be overwritten: a later read may succeed.
    /// </summary>
    public static bool MayBeTransient(Exception cause) => cause.GetBaseException()
        is IOException or UnauthorizedAccessException or DbException or TimeoutException
        or Akka.Actor.AkkaException or OperationCanceledException or OutOfMemoryException;

    /// <summary>Whether the disk, or the database, takes no writes at all.</summary>
    public static bool IsReadOnly(Exception? cause) => Any(cause, static e =>
        e is IOException { HResult: ReadOnlyFileSystem or WriteProtectWindows } or DbException { SqlState: PostgreSqlReadOnly }
        || Says(e, "readonly database"));

    /// <summary>Whether a file could not be opened because somebody else has it.</summary>
    public static bool IsHeldByAnother(Exception cause) =>
        cause is IOException { HResult: SharingViolationWindows }
        || (cause is IOException { HResult: WouldBlock or WouldBlockMacOs } && !OperatingSystem.IsWindows());

    /// <summary>What to tell people: the state of the disk first, where it is known, then what the system said.</summary>
    public static string Say(Exception cause)
    {
        string? state = IsFull(cause) ? "the disk is full"
            : IsReadOnly(cause) ? "the disk is read-only"
            : Any(cause, static e => Says(e, "database is locked")) ? "another program holds the database's lock"
            : null;
        return state is null || cause.Message.Contains(state, StringComparison.OrdinalIgnoreCase)
            ? cause.Message
            : $"{state}: {cause.Message}";
    }

    private static bool IsDatabaseShortage(DbException e) =>
        e.SqlState?.StartsWith(PostgreSqlInsufficientResources, StringComparison.Ordinal) == true
        || Says(e, "unable to open database file")
        || Says(e, "out of memory")
        || e.GetType().GetProperty("SqliteExtendedErrorCode")?.GetValue(e)
            is SqliteWrite or SqliteNoMemory or SqliteSharedMemoryOpen or SqliteSharedMemorySize or SqliteSharedMemoryMap;

    // SQLite's drivers differ in where they keep its primary result code, but all pass on its text.
    private static bool Says(Exception e, string text) => e is DbException && e.Message.Contains(text, StringComparison.OrdinalIgnoreCase);

    private static bool Any(Exception? cause, Func<Exception, bool> holds)
    {
        for (; cause is not null; cause = cause.InnerException)
        {
            if (holds(cause)
                || (cause is AggregateException { InnerExceptions.Count: > 1 } several && several.InnerExceptions.Any(e => Any(e, holds))))
            {
                return true;
            }
        }

        return false;
    }
}
