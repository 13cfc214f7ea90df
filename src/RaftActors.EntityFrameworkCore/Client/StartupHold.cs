using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>One period in which this node has the <see cref="StartupLock"/>. Thread-safe.</summary>
/// <remarks>
/// Code that has lost the lock may have read "there are no products", and may seed them when it continues. To prevent that, the lock's
/// database counts the holds that have written. If the count has changed between two holds of a node, that node writes no more.
/// </remarks>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class StartupHold : IDisposable
{
    /// <summary>
    /// SQL that creates the one-row table in which the start-up lock's database counts how many holders of that lock have written. A node
    /// that has lost the lock and got it again learns from that count whether another node has written in between.
    /// </summary>
    private const string CreateCount = "CREATE TABLE IF NOT EXISTS writers (id INTEGER PRIMARY KEY, total INTEGER NOT NULL);";

    /// <summary>
    /// SQL that counts one more holder of the start-up lock that has written. It runs once for each hold (each period with that lock),
    /// before its first commit, so that a node which had lost the lock notices that its reads are outdated.
    /// </summary>
    private const string RaiseCount = "INSERT INTO writers VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET total = total + 1;";

    /// <summary>
    /// SQL that reads how many holds of the start-up lock have written, on all nodes. A change between two holds of one node shows that
    /// another node has written in between.
    /// </summary>
    private const string ReadCount = "SELECT coalesce(max(total), 0) FROM writers";

    /// <summary>
    /// SQL that creates the table in which a node reserves the start-up lock while it restarts within its process. It has at most one row,
    /// whose ID is never used again. Nodes of release 0.7.0 ignore it.
    /// </summary>
    private const string CreateReservation =
        "CREATE TABLE IF NOT EXISTS reservation (id INTEGER PRIMARY KEY AUTOINCREMENT, node INTEGER NOT NULL);";

    private const string ReadReservation = "SELECT id, node FROM reservation;";

    private const string DeleteReservation = "DELETE FROM reservation;";

    /// <summary>How long a node that is stopping tries to reserve the start-up lock, in seconds.</summary>
    private const int ReservationTimeout = 2;

    /// <summary>The hold on the write lock of the start-up database. Holding it is what holding the start-up lock means.</summary>
    private readonly LockHold _lock;

    /// <summary>
    /// For how long after a confirmation through the log the start-up lock counts as certainly held, without asking again. It is far
    /// shorter than the time after which other nodes evict a silent holder.
    /// </summary>
    private readonly TimeSpan _validity;

    /// <summary>
    /// The databases for which this node, since it got the start-up lock, has already waited until each commit of an earlier holder was
    /// applied or refused. It is used as a set.
    /// </summary>
    private readonly ConcurrentDictionary<DatabaseClient, bool> _drained = new();

    /// <summary>
    /// How many holds of the start-up lock (periods in which a node had it) had written, on all nodes and including this one, when this
    /// hold last read that count. The node's next hold compares it with its own to detect another node's writes.
    /// </summary>
    private long _writerCount;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the last request was sent whose success has shown that this node still has the
    /// start-up lock.
    /// </summary>
    private long _confirmedAt;

    /// <summary>
    /// True once this hold of the start-up lock has raised the replicated count of holders that have written. It does so once, before its
    /// first commit, so that other nodes notice that their earlier reads are outdated.
    /// </summary>
    private volatile bool _hasWritten;

    /// <summary>
    /// Wraps a hold on the write lock of the start-up database. <paramref name="validity"/> is how long that lock counts as certainly held
    /// after each confirmation.
    /// </summary>
    private StartupHold(LockHold held, TimeSpan validity)
    {
        _lock = held;
        _validity = validity;
    }

    /// <summary>True while this node has the start-up lock, as far as it knows. <see cref="ConfirmAsync"/> makes sure.</summary>
    public bool IsHeld => _lock.Turn.IsHeld;

    /// <summary>True if another node is waiting for the start-up lock.</summary>
    public bool IsWanted => _lock.Turn.IsContended;

    /// <summary>
    /// True if another node's start-up code has written since this node first got the start-up lock, which it must have lost in between.
    /// What this node's code has read may then be outdated, so it must write no more.
    /// </summary>
    public bool IsOutdated { get; set; }

    /// <summary>
    /// Acquires the start-up lock, and reads the count of writers to find out whether another node has written since this node's previous
    /// hold. The caller passes a call without a timeout. Returns null, without the lock, if another node has reserved it.
    /// </summary>
    /// <param name="client">The client of <see cref="OwnDatabases.Startup"/>.</param>
    /// <param name="previous">This node's last hold; null if it has had none.</param>
    /// <param name="whyHung">
    /// Is asked, with the time that other nodes have waited, whether this node has to give up the lock; see <see cref="LockHold.WhyHung"/>.
    /// </param>
    /// <param name="hasExpired">Is asked, with the ID of another node's reservation, whether this node may ignore it by now.</param>
    /// <param name="call">The call that waits.</param>
    public static async ValueTask<StartupHold?> TryAcquireAsync(
        DatabaseClient client, StartupHold? previous, Func<TimeSpan, string?> whyHung, Func<long, bool> hasExpired, CallContext call)
    {
        // Others evict a holder only after twelve such intervals without a renewal, and each confirmation is one.
        TimeSpan validity = 2 * WriteLock.RenewalInterval(client.Link.Settings);
        LockHold held = await client.Lock.ForWholeTurnAsync(nameof(StartupLock), HoldKind.Startup, call).ConfigureAwait(false);
        held.WhyHung = whyHung;
        StartupHold hold = new(held, validity);
        try
        {
            const string sql = CreateCount + CreateReservation + ReadReservation + ReadCount;
            StepResult read = await hold.RunAsync(sql, call).ConfigureAwait(false);
            if (read.Sets[^2].Rows is [[long id, long node]])
            {
                if (node != client.Link.Self.Value && !hasExpired(id))
                {
                    hold.Dispose();
                    return null;
                }

                await hold.RunAsync(DeleteReservation + ReadCount, call).ConfigureAwait(false);
            }

            if (previous is not null)
            {
                hold.IsOutdated = previous.IsOutdated || Volatile.Read(ref previous._writerCount) != hold._writerCount;
            }

            return hold;
        }
        catch
        {
            hold.Dispose();
            throw;
        }
    }

    /// <summary>
    /// True if the error can come from a missing majority or from the loss of the lock, so that another attempt may succeed.
    /// </summary>
    public static bool IsTransient(Exception e) =>
        e is ProposalFailedException or DbOutcomeUnknownException or SqliteException { SqliteErrorCode: ResultCodes.Busy };

    /// <summary>
    /// Returns true if the start-up lock is certainly still held. Unless it was confirmed a moment ago, this sends a request through the
    /// log, because a process that was paused would not know yet that it has lost the lock.
    /// </summary>
    /// <param name="isForWrite">True if the caller is about to commit. The first such call raises the count of writers.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<bool> ConfirmAsync(bool isForWrite, CallContext call)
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
    /// Before this hold's first read of a database, waits until any commit that an earlier holder has sent is either applied or refused for
    /// good. Start-up code commits under the database's write lock, so it is enough to acquire and release that. Returns false after a
    /// transient failure, when the caller should try again.
    /// </summary>
    public async ValueTask<bool> TryAwaitEarlierCommitsAsync(DatabaseClient database, CallContext call)
    {
        if (_drained.ContainsKey(database) || database.Lock.IsInMigration)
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
        }
        catch (ProposalFailedException e) when (WriteLock.IsUnavailable(e))
        {
            // The stream takes no writes, so an earlier commit is refused too.
        }
        catch (Exception e) when ((IsTransient(e) || e is QueryFailedException { Answer.CanRetry: true }) && !database.HasStopped)
        {
            return false;
        }

        _drained[database] = true;
        return true;
    }

    /// <summary>
    /// Makes other nodes leave the start-up lock to this one, which is about to stop and to start again. If that fails, the node just loses
    /// the lock.
    /// </summary>
    public async Task ReserveAsync()
    {
        long node = _lock.Turn.Client.Link.Self.Value;
        string insert = string.Create(CultureInfo.InvariantCulture, $"INSERT INTO reservation (node) VALUES ({node});");
        try
        {
            CallContext call = CallContext.Begin(isAsync: true, seconds: null, CancellationToken.None);
            await RunAsync(DeleteReservation + insert + ReadCount, call, ReservationTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // The count of writers still keeps this node's code from writing what it has decided before.
        }
    }

    /// <summary>Releases the start-up lock, so that the next node's start-up code can run.</summary>
    public void Dispose() => _lock.Dispose();

    /// <summary>
    /// Runs SQL on the start-up database that ends by reading the count of writers, and records that count. The SQL is applied only while
    /// this hold has the lock, so its success confirms and renews the hold.
    /// </summary>
    private async ValueTask<StepResult> RunAsync(string sql, CallContext call, int? seconds = null)
    {
        long sentAt = Stopwatch.GetTimestamp();
        WriteRequest write = new([new Step(sql, [], [])]) { ChangesSchema = sql.StartsWith(CreateCount, StringComparison.Ordinal) };
        Outcome outcome = await _lock.WriteAsync(write, CallContext.Begin(call.IsAsync, seconds, call.Token)).ConfigureAwait(false);
        StepResult result = outcome.Results[0].ThrowIfFailed();
        Volatile.Write(ref _writerCount, (long)result.Sets[^1].Rows[0][0]);
        Volatile.Write(ref _confirmedAt, sentAt);
        return result;
    }
}
