using Microsoft.Data.Sqlite;
using RaftActors.Features.Commands;
using RaftActors.Protocol;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>The exceptions of calls that have written nothing.</summary>
internal static class Failures
{
    public const string Evicted = "its node was silent for too long, or an operator has changed the data";

    public static SqliteException Locked(Call call) => Busy(FormattableString.Invariant(
        $"other transactions have held the write lock for {call.Elapsed.TotalSeconds:F0} s. Shorten them, or raise CommandTimeout"));

    public static SqliteException LockLost(string? why) => Busy($"the transaction was rolled back: {why ?? Evicted}");

    public static QueryFailedException ReadEnded(string why) =>
        new(new ReadFailed($"the read was ended, because {why}", NodeId.None, CanRetry: true));

    public static ProposalFailedException TooLarge(long bytes, int limit) => new(new ProposalRefused(
        RefusalCode.EntryTooLarge,
        $"the write has at least {bytes} bytes, and one SaveChanges, transaction or migration may have {limit}. Nothing of it was saved. "
        + "Save in smaller parts, change many rows with ExecuteUpdate or INSERT ... SELECT, or raise the stream's max-entry-size on all "
        + "nodes."));

    private static SqliteException Busy(string reason) =>
        OwnFailure.Mark(ResultCodes.ExceptionOf(ResultCodes.Busy, $"database is locked: {reason}"));
}
