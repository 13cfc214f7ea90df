using System.Data.Common;
using RaftActors.Disk;
using RaftActors.Storage;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Classifies the errors of file systems, SQLite and PostgreSQL, each of which reports the same trouble in its own way.</summary>
internal static class StorageTrouble
{
    private const int ReadOnlyFileSystem = 30;
    private const int WriteProtectWindows = unchecked((int)0x80070013);
    private const string PostgreSqlInsufficientResources = "53";
    private const string PostgreSqlDiskFull = "53100";
    private const string PostgreSqlReadOnly = "25006";
    private const string PostgreSqlDataCorrupted = "XX001";
    private const int SqliteBusy = 5;
    private const int SqliteOutOfMemory = 7;
    private const int SqliteReadOnly = 8;
    private const int SqliteCorrupt = 11;
    private const int SqliteFull = 13;
    private const int SqliteCannotOpen = 14;
    private const int SqliteNotADatabase = 26;

    // Extended codes of SQLITE_IOERR. SQLite reports an exceeded quota as a failed write, and rolls the transaction back.
    private const int SqliteWrite = 778;
    private const int SqliteNoMemory = 3082;
    private const int SqliteSharedMemoryOpen = 4618;
    private const int SqliteSharedMemorySize = 4874;
    private const int SqliteSharedMemoryMap = 5386;

    /// <summary>Whether the disk is full, or a quota is exceeded.</summary>
    public static bool IsFull(Exception? cause) => Any(cause, static e =>
        Shortages.IsOfSpace(e) || e is DbException { SqlState: PostgreSqlDiskFull } || PrimaryCodeOf(e) is SqliteFull);

    /// <summary>
    /// Whether disk space, file descriptors, memory or connections have run out, or a file is held, so that a later attempt may succeed.
    /// A failed fsync is never a shortage, whatever its error code: what the disk holds is unknown after it.
    /// </summary>
    public static bool IsShortage(Exception? cause) =>
        !Any(cause, static e => e.HResult == JournalErrors.Failed)
        && (IsFull(cause) || Any(cause, static e => Shortages.IsAny(e) || (e is DbException db && IsDatabaseShortage(db))));

    /// <summary>Whether stored data is damaged.</summary>
    public static bool IsDamage(Exception? cause) => IsDamagedLog(cause) || Any(cause, static e =>
        e is DbException { SqlState: PostgreSqlDataCorrupted } || PrimaryCodeOf(e) is SqliteCorrupt or SqliteNotADatabase);

    /// <summary>Whether the damage is known to be in the log. That of a database may also be in a state, which can be rebuilt.</summary>
    public static bool IsDamagedLog(Exception? cause) =>
        Any(cause, static e => e is JournalCorruptException || e.HResult == JournalErrors.Damaged);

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
        || PrimaryCodeOf(e) is SqliteReadOnly);

    /// <summary>Whether a file cannot be used only because another program has it open.</summary>
    public static bool IsHeldByAnother(Exception? cause) => IsShortage(cause) && Any(cause, HeldFiles.IsHeld);

    /// <summary>What to tell people: the state of the disk first, where it is known, then what the system said.</summary>
    public static string Say(Exception cause)
    {
        string? state = IsFull(cause) ? "the disk is full"
            : IsReadOnly(cause) ? "the disk is read-only"
            : Any(cause, static e => PrimaryCodeOf(e) is SqliteBusy) ? "another program holds the database's lock"
            : null;
        string message = cause.FullMessage();
        return state is null || message.Contains(state, StringComparison.OrdinalIgnoreCase) ? message : $"{state}: {message}";
    }

    private static bool IsDatabaseShortage(DbException e) =>
        e.SqlState?.StartsWith(PostgreSqlInsufficientResources, StringComparison.Ordinal) == true
        || PrimaryCodeOf(e) is SqliteCannotOpen or SqliteOutOfMemory
        || SqliteCodeOf(e) is SqliteWrite or SqliteNoMemory or SqliteSharedMemoryOpen or SqliteSharedMemorySize or SqliteSharedMemoryMap;

    private static int? PrimaryCodeOf(Exception e) => SqliteCodeOf(e) & 0xFF;

    // The application brings the driver: Microsoft.Data.Sqlite has the first property, and System.Data.SQLite the second.
    private static int? SqliteCodeOf(Exception e) =>
        e is DbException && (e.GetType().GetProperty("SqliteExtendedErrorCode") ?? e.GetType().GetProperty("ResultCode"))?.GetValue(e)
            is (int or Enum) and IConvertible code ? code.ToInt32(null) : null;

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
