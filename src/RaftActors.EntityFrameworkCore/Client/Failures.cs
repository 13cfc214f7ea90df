using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Features.Commands;
using RaftActors.Protocol;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>The exceptions of calls that have written nothing.</summary>
internal static class Failures
{
    public const string Evicted = "its node was silent for too long, or an operator has changed the data";
    public const string Stopped = "this node's member has stopped";

    public static SqliteException Locked(Call call) => Busy(FormattableString.Invariant(
        $"other transactions have held the write lock for {call.Elapsed.TotalSeconds:F0} s. Shorten them, or raise CommandTimeout"));

    public static SqliteException LockLost(string? why) => Busy($"the transaction was rolled back: {why ?? Evicted}");

    public static InvalidOperationException StartupOutdated() => new(
        "Nothing was written. This node's start-up code was silent or slow for so long that another node has run its own, and has changed "
        + "a database. So what this code has read before may be outdated. Start the application again.");

    public static QueryFailedException ReadEnded(string why) =>
        new(new ReadFailed($"the read was ended, because {why}", NodeId.None, CanRetry: true));

    /// <param name="bytes">The size of the write, or of as much as is known.</param>
    /// <param name="limit">See <see cref="DatabaseClient.MaxWriteBytes"/>.</param>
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

    public static ProposalFailedException NoSpace(long bytes) => new(new ProposalRefused(
        RefusalCode.DiskFull,
        $"this large write needs {(bytes >> 20) + 1} MiB of disk space on each node, beyond min-free-disk-space, and this node has less. "
        + "Nothing of it was saved. Free disk space, or save in smaller parts."));

    public static ProposalFailedException PartsNotStored() =>
        new(new NotLeader(NodeId.None, null) { Reason = "a majority has not stored the parts of this large write in time" });

    private static SqliteException Busy(string reason) =>
        OwnFailure.Mark(ResultCodes.ExceptionOf(ResultCodes.Busy, $"database is locked: {reason}"));
}
