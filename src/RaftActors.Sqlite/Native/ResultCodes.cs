using Microsoft.Data.Sqlite;
using RaftActors.Storage;

namespace RaftActors.Sqlite.Native;

/// <summary>SQLite's result codes, and whose fault each is.</summary>
internal static class ResultCodes
{
    public const int Ok = 0;
    public const int Error = 1;
    public const int Abort = 4;
    public const int Busy = 5;
    public const int Locked = 6;
    public const int NoMemory = 7;
    public const int ReadOnly = 8;
    public const int Interrupted = 9;
    public const int IoError = 10;
    public const int Corrupt = 11;
    public const int NotFound = 12;
    public const int Full = 13;
    public const int CannotOpen = 14;
    public const int TooBig = 18;
    public const int Constraint = 19;
    public const int Mismatch = 20;
    public const int Refused = 23;
    public const int NotADatabase = 26;
    public const int Row = 100;
    public const int Done = 101;
    public const int CorruptVirtualTable = 267;
    public const int ShortRead = 522;
    public const int ForeignKey = 787;
    public const int FsyncFailed = 1034;
    public const int FolderFsyncFailed = 1290;
    public const int DeleteFailed = 2570;

    /// <summary>True if the statement and the data have caused it, so that it happens on every member.</summary>
    public static bool IsOfStatement(SqliteException e) =>
        e.SqliteErrorCode is Error or Abort or Locked or TooBig or Constraint or Mismatch or Refused;

    /// <summary>A virtual table may report the interruption of its own statements as another error.</summary>
    public static bool MayBeInterruption(SqliteException e) =>
        e.SqliteErrorCode == Interrupted || e.SqliteExtendedErrorCode == CorruptVirtualTable || IsOfStatement(e);

    /// <summary>The error as <see cref="IStateStore.Failure"/> reports it.</summary>
    /// <remarks>
    /// A wrong command to a full-text index makes it report corruption on every member. That must not make all of them discard their state.
    /// </remarks>
    public static Exception AsFailure(SqliteException e) =>
        e.SqliteExtendedErrorCode is FsyncFailed or FolderFsyncFailed ? new InvalidDataException($"an fsync has failed: {e.Message}", e)
        : e.SqliteErrorCode is Corrupt or NotADatabase && e.SqliteExtendedErrorCode != CorruptVirtualTable
            ? new InvalidDataException(e.Message, e)
        : e;

    public static SqliteException ForeignKeyViolation() => ExceptionOf(ForeignKey, "FOREIGN KEY constraint failed");

    public static SqliteException ExceptionOf(int code, string? message) =>
        new($"{SqliteRejection.Tag}{code & 0xFF}: '{message}'.", code & 0xFF, code);
}
