using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Features.Commands;
using RaftActors.Protocol;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>Creates the exceptions for calls of the application that have certainly written nothing.</summary>
internal static class Failures
{
    /// <summary>
    /// The reason in a transaction's error when its node has lost the write lock: a waiting node has evicted it for its silence, or an
    /// operator's change has.
    /// </summary>
    public const string Evicted = "its node was silent for too long, or an operator has changed the data";

    /// <summary>The reason in a transaction's error when the local Raft member has stopped.</summary>
    public const string Stopped = "this node's member has stopped";

    /// <summary>Creates SQLite's "database is locked" error for a call that has timed out while it waited for the write lock.</summary>
    public static SqliteException Locked(CallContext call) => Busy(FormattableString.Invariant(
        $"other transactions have held the write lock for {call.Elapsed.TotalSeconds:F0} s. Shorten them, or raise CommandTimeout"));

    /// <summary>Creates SQLite's "database is locked" error for a transaction that has lost the write lock, and is rolled back.</summary>
    /// <param name="why">The reason; null if it is not known, which means that the node was evicted from the lock's queue.</param>
    public static SqliteException LockLost(string? why) => Busy($"the transaction was rolled back: {why ?? Evicted}");

    /// <summary>
    /// Creates the error for start-up code that lost the start-up lock, and tries to write after another node's start-up code has written.
    /// Its write could rest on outdated reads.
    /// </summary>
    public static InvalidOperationException StartupOutdated() => new(
        "Nothing was written. This node's start-up code was silent or slow for so long that another node has run its own, and has changed "
        + "a database. So what this code has read before may be outdated. Start the application again.");

    /// <summary>Creates the error for a read that this node has aborted or could not begin. The caller may retry it.</summary>
    public static QueryFailedException ReadEnded(string why) =>
        new(new ReadFailed($"the read was ended, because {why}", NodeId.None, CanRetry: true));

    /// <summary>Creates the error for a write that exceeds the size limit, with advice on how to stay below it.</summary>
    /// <param name="bytes">The size of the write, or of as much of it as is known.</param>
    /// <param name="limit">The limit in bytes; see <see cref="DatabaseClient.MaxWriteBytes"/>.</param>
    public static ProposalFailedException TooLarge(long bytes, int limit)
    {
        string upgrade = limit == PartFormat.MaxBytes
            ? ""
            : $" The limit is max-entry-size until the upgrade from release 0.6.0 is finalized, and then {PartFormat.MaxBytes >> 20} MiB.";
        return new(new ProposalRefused(
            RefusalCode.EntryTooLarge,
            $"the write has at least {bytes} bytes, and one SaveChanges, transaction or migration may have {limit}. Nothing of it was "
            + $"saved. Save in smaller parts, or change many rows with ExecuteUpdate or INSERT ... SELECT.{upgrade}"));
    }

    /// <summary>Creates the error for a large write that is refused because this node lacks the given bytes of free disk space.</summary>
    public static ProposalFailedException NoSpace(long bytes) => new(new ProposalRefused(
        RefusalCode.DiskFull,
        $"this large write needs {(bytes >> 20) + 1} MiB of disk space on each node, beyond min-free-disk-space, and this node has less. "
        + "Nothing of it was saved. Free disk space, or save in smaller parts."));

    /// <summary>
    /// Creates the error for a large write that has timed out while its parts were replicated. It is reported as <see cref="NotLeader"/>,
    /// which tells the caller that the write is certainly not applied.
    /// </summary>
    public static ProposalFailedException PartsNotStored() =>
        new(new NotLeader(NodeId.None, null) { Reason = "a majority has not stored the parts of this large write in time" });

    /// <summary>
    /// Creates an <c>SQLITE_BUSY</c> exception, marked as an expected failure of this library and not a bug of the application.
    /// </summary>
    private static SqliteException Busy(string reason) =>
        OwnFailure.Mark(ResultCodes.ExceptionOf(ResultCodes.Busy, $"database is locked: {reason}"));
}
