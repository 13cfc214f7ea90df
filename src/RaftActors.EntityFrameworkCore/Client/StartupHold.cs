using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>One period in which this node has the <see cref="StartupLock"/>. Thread-safe.</summary>
/// <remarks>
/// Code that has lost the lock may have read "there are no products", and may seed them when it continues. To prevent that, the lock's
/// database counts the holds that have written. If the count has changed between two holds of a node, that node writes no more.
/// </remarks>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class StartupHold : IDisposable
{
    private const string CreateCount = "CREATE TABLE IF NOT EXISTS writers (id INTEGER PRIMARY KEY, total INTEGER NOT NULL);";
    private const string RaiseCount = "INSERT INTO writers VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET total = total + 1;";
    private const string ReadCount = "SELECT coalesce(max(total), 0) FROM writers";

    private readonly LockHold _lock;
    private readonly TimeSpan _validity;
    private readonly ConcurrentDictionary<DatabaseClient, bool> _awaited = new();
    private long _writers;
    private long _confirmedAt;
    private volatile bool _hasWritten;

    private StartupHold(LockHold held, TimeSpan validity)
    {
        _lock = held;
        _validity = validity;
    }

    /// <summary>False once this node knows that the hold has ended.</summary>
    public bool IsHeld => _lock.Turn.IsHeld;

    /// <summary>Another node's start-up code has written since this node's first hold began.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>Waits without a limit for the lock.</summary>
    /// <param name="client">The client of <see cref="OwnDatabases.Startup"/>.</param>
    /// <param name="previous">This node's last hold; null if it has had none.</param>
    /// <param name="whyHung">See <see cref="LockHold.WhyHung"/>.</param>
    /// <param name="call">The call that waits.</param>
    public static async ValueTask<StartupHold> AcquireAsync(
        DatabaseClient client, StartupHold? previous, Func<TimeSpan, string?> whyHung, Call call)
    {
        // Others evict a holder only after twelve such intervals without a renewal, and each confirmation is one.
        TimeSpan validity = 2 * WriteLock.RenewalInterval(client.Link.Settings);
        LockHold held = await client.Lock.ForWholeTurnAsync(nameof(StartupLock), HoldKind.Startup, call).ConfigureAwait(false);
        held.WhyHung = whyHung;
        StartupHold hold = new(held, validity);
        try
        {
            await hold.RunAsync(CreateCount + ReadCount, call).ConfigureAwait(false);
            hold.IsOutdated = previous is not null && (previous.IsOutdated || Volatile.Read(ref previous._writers) != hold._writers);
            return hold;
        }
        catch
        {
            hold.Dispose();
            throw;
        }
    }

    /// <summary>Whether the lack of a majority, or the loss of the lock, can cause it.</summary>
    public static bool IsTransient(Exception e) =>
        e is ProposalFailedException or DbOutcomeUnknownException or SqliteException { SqliteErrorCode: ResultCodes.Busy };

    /// <summary>
    /// Whether the lock is certainly still held. A process that was paused would otherwise not know yet that it has lost it.
    /// </summary>
    /// <param name="isForWrite">The caller is about to commit. The first such call raises the count.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<bool> ConfirmAsync(bool isForWrite, Call call)
    {
        bool mustCount = isForWrite && !_hasWritten;
        try
        {
            if (IsHeld && (mustCount || Stopwatch.GetElapsedTime(Volatile.Read(ref _confirmedAt)) > _validity))
            {
                await RunAsync(mustCount ? RaiseCount + ReadCount : ReadCount, call).ConfigureAwait(false);
                _hasWritten |= mustCount;
            }
        }
        catch (Exception e) when (IsTransient(e))
        {
            Dispose();
        }

        return IsHeld;
    }

    /// <summary>
    /// Before the first read of a database, waits until a commit that an earlier holder has sent is either applied or refused for good.
    /// Start-up code commits under the database's write lock, so it is enough to pass through that. False if the call is to be repeated.
    /// </summary>
    public async ValueTask<bool> TryAwaitEarlierCommitsAsync(DatabaseClient database, Call call)
    {
        if (_awaited.ContainsKey(database) || database.Lock.IsInMigration)
        {
            return true;
        }

        try
        {
            (await database.OpenViewAsync(call).ConfigureAwait(false)).Return();
            if (!database.Queue.Published.Queue.Turns.IsEmpty)
            {
                (await database.Lock.ForWholeTurnAsync(nameof(StartupLock), HoldKind.Startup, call).ConfigureAwait(false)).Dispose();
            }

            return _awaited[database] = true;
        }
        catch (ProposalFailedException e) when (WriteLock.IsUnavailable(e))
        {
            // An earlier commit is refused for the same reason.
            return _awaited[database] = true;
        }
        catch (Exception e) when ((IsTransient(e) || e is QueryFailedException { Answer.CanRetry: true }) && !database.HasStopped)
        {
            return false;
        }
    }

    public void Dispose() => _lock.Dispose();

    /// <summary>Runs SQL that ends by reading the count. It is applied only while this hold lasts, and renews it.</summary>
    private async ValueTask RunAsync(string sql, Call call)
    {
        long sentAt = Stopwatch.GetTimestamp();
        WriteRequest write = new([new Step(sql, [], [])]) { ChangesSchema = sql.StartsWith(CreateCount, StringComparison.Ordinal) };
        Outcome outcome = await _lock.WriteAsync(write, Call.Begin(call.IsAsync, seconds: null, call.Token)).ConfigureAwait(false);
        Volatile.Write(ref _writers, (long)outcome.Results[0].Checked().Sets[^1].Rows[0][0]);
        Volatile.Write(ref _confirmedAt, sentAt);
    }
}
