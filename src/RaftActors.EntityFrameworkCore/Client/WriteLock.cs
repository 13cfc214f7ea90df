using System.Diagnostics;
using RaftActors.Configuration;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// This node's side of the database's cluster-wide write lock; each <see cref="DatabaseClient"/> has one. The node's writers queue here,
/// and follow each other within a <see cref="NodeTurn"/>, one period in which the node has the lock. So a node has only one place (its
/// ticket) in the replicated <see cref="WriteQueue"/>, and delays the other nodes only once if it dies. Thread-safe.
/// </summary>
internal sealed class WriteLock(DatabaseClient client)
{
    /// <summary>
    /// The lock hold of the migration that the current asynchronous flow runs in; null outside of migrations. It lets other contexts in
    /// that flow write under the migration's lock, instead of waiting for it for ever.
    /// </summary>
    private static readonly AsyncLocal<LockHold?> MigrationOfFlow = new();

    /// <summary>Admits this node's writers one at a time, in the order of their arrival.</summary>
    private readonly FifoGate _gate = new();

    /// <summary>
    /// This node's latest turn, a period with the write lock that its writers share; null before the first. It may still be joining the
    /// queue, or may have ended. Only the writer inside <see cref="_gate"/> sets it.
    /// </summary>
    private volatile NodeTurn? _turn;

    /// <summary>
    /// How many transactions of this node have asked for the write lock; the counter behind <see cref="Arrivals"/>. It numbers them, so
    /// that one read barrier can serve all that were already waiting when it began.
    /// </summary>
    private long _arrivals;

    /// <summary>
    /// How many transactions of this node have asked for the lock so far. A transaction's arrival number is the count including itself.
    /// <see cref="TurnBarriers"/> use these numbers to tell which transactions were waiting when a read barrier began.
    /// </summary>
    public long Arrivals => Interlocked.Read(ref _arrivals);

    /// <summary>True if no writer of this node holds the lock or waits for it.</summary>
    public bool IsIdle => _gate.IsFree;

    /// <summary>True if the calling code runs within a migration of this database, as seeding through another context does.</summary>
    public bool IsInMigration => Migration is not null;

    /// <summary>The lock hold of the running migration of this database in the caller's asynchronous flow; null if there is none.</summary>
    private LockHold? Migration => MigrationOfFlow.Value is { HasEnded: false } hold && hold.Turn.Client == client ? hold : null;

    /// <summary>How often the node that holds the write lock renews it through the log, to show the waiters that it is alive.</summary>
    public static TimeSpan RenewalInterval(StreamSettings settings) => settings.ElectionTimeoutMax / 8;

    /// <summary>
    /// How long a waiter lets the head of the write lock's queue stay unchanged before it evicts that head. For a node this is longer than
    /// an election, during which the node cannot renew. For the shared turn, the place of all blocked writes outside of transactions, it is
    /// short, because those lose only their place.
    /// </summary>
    public static TimeSpan EvictionTimeoutOf(Turn head, StreamSettings settings) =>
        head.Ticket == Turn.Shared ? RenewalInterval(settings) / 2 : settings.ElectionTimeoutMax * 1.5;

    /// <summary>
    /// True if the stream has refused a request because it takes no writes at present: it is read-only, or a disk is full.
    /// </summary>
    public static bool IsUnavailable(ProposalFailedException failure) =>
        failure.Answer is ProposalRefused { Code: RefusalCode.ReadOnly or RefusalCode.DiskFull };

    /// <summary>
    /// Acquires the write lock for a transaction: waits behind this node's other writers, and then until the node has the lock. The
    /// returned hold has a private copy of the database with every write that was acknowledged before this call. Within a migration, it
    /// uses the migration's lock. While the stream takes no writes, the hold has no lock, and its transaction can only read.
    /// </summary>
    /// <param name="owner">The name of the context, for health and the log.</param>
    /// <param name="signature">The <see cref="Sqlite.Clients.OwnFunctions.Signature"/> of the transaction's connection.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<LockHold> ForTransactionAsync(string owner, string signature, CallContext call)
    {
        using IDisposable? waiting = client.Startup?.BeginCall();
        long arrival = Interlocked.Increment(ref _arrivals);
        LockHold? migration = Migration;
        FifoGate.Pass pass = await (migration?.Inner ?? _gate).EnterAsync(call).ConfigureAwait(false);
        LockHold? hold = null;
        try
        {
            while (true)
            {
                NodeTurn turn = migration?.Turn ?? await TurnForTransactionAsync(pass, call).ConfigureAwait(false);
                hold = new(turn, pass, owner, migration is null ? HoldKind.Transaction : HoldKind.WithinMigration);
                if (await hold.TryBeginTransactionAsync(signature, arrival, call.Restart(call.Limit)).ConfigureAwait(false))
                {
                    return hold;
                }

                // The turn or its draft has ended meanwhile. The loop tries again, unless no new turn can be had.
                bool hasMigrationLostLock = migration is not null && !turn.IsHeld;
                if (turn.Refusal is not null || hasMigrationLostLock || call.HasTimedOut)
                {
                    throw Failures.LockLost(turn.WhyLost);
                }
            }
        }
        catch
        {
            // Disposing also decides whether the turn continues. Otherwise a node whose callers all give up would keep it for ever.
            hold?.Dispose();
            pass.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Acquires the write lock for a migration or the start-up lock: waits behind this node's other writers, gives up the lock if the node
    /// still has it, and queues for it again. The returned hold shares the lock with no other writer and has no copy of the database. The
    /// lock is released with the hold.
    /// </summary>
    /// <param name="owner">The name of the context, for health and the log.</param>
    /// <param name="kind"><see cref="HoldKind.Migration"/> or <see cref="HoldKind.Startup"/>.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<LockHold> ForWholeTurnAsync(string owner, HoldKind kind, CallContext call)
    {
        using IDisposable? waiting = client.Startup?.BeginCall();
        FifoGate.Pass pass = await _gate.EnterAsync(call).ConfigureAwait(false);
        try
        {
            while (true)
            {
                _turn?.End();
                LockHold hold = new(await JoinAsync(call).ConfigureAwait(false), pass, owner, kind);
                if (hold.Turn.TryAdmit(hold))
                {
                    return hold;
                }
            }
        }
        catch
        {
            pass.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Runs a migration under the write lock, so that no other writer interleaves with it, however long it takes. Its transactions commit
    /// one by one. It waits for the lock without a timeout; a nested migration has the lock already.
    /// </summary>
    public async ValueTask<T> MigrateAsync<T>(string owner, CallContext call, Func<ValueTask<T>> work)
    {
        if (IsInMigration)
        {
            return await work().ConfigureAwait(false);
        }

        using IDisposable? migration = client.Startup?.BeginMigration();
        using LockHold hold = await ForWholeTurnAsync(owner, HoldKind.Migration, call.Restart(CallContext.Unlimited)).ConfigureAwait(false);
        MigrationOfFlow.Value = hold;
        return await work().ConfigureAwait(false);
    }

    /// <summary>
    /// Gives up the write lock if this node only keeps it for a next transaction, and none of its writers uses or awaits it. A write
    /// outside of a transaction calls this first, because the lock would block it.
    /// </summary>
    public void EndIdleTurn()
    {
        if (_turn is { IsHeld: true } turn && IsIdle)
        {
            turn.EndIfHolderIs(holder: null, whyLost: null);
        }
    }

    /// <summary>
    /// Withdraws this node from the write lock's queue before the member stops. Its place there would otherwise hold up the other nodes
    /// until they evict it.
    /// </summary>
    public Task LeaveBeforeStopAsync() => _turn?.LeaveBeforeStopAsync() ?? Task.CompletedTask;

    /// <summary>
    /// Returns this node's turn (its period with the write lock) if that still lasts, and otherwise waits for a new one. While the stream
    /// takes no writes, it returns a turn without the lock, in which the transaction can only read: some applications open a transaction
    /// for each query.
    /// </summary>
    private async ValueTask<NodeTurn> TurnForTransactionAsync(FifoGate.Pass pass, CallContext call)
    {
        try
        {
            return _turn is { IsHeld: true } current ? current : await JoinAsync(call).ConfigureAwait(false);
        }
        catch (ProposalFailedException e) when (IsUnavailable(e))
        {
            pass.Dispose();
            return NodeTurn.WithoutLock(client, e);
        }
    }

    /// <summary>
    /// Creates a new turn for this node, and waits until it is the head of the replicated queue, and so has the write lock. The new turn is
    /// told of the previous one if that was in use a moment ago, which lets it keep the lock between transactions.
    /// </summary>
    private async ValueTask<NodeTurn> JoinAsync(CallContext call)
    {
        NodeTurn? recent = _turn is { } last && Stopwatch.GetElapsedTime(last.ReleasedAt) < NodeTurn.TimeSlice ? last : null;
        NodeTurn turn = new(client, recent);
        _turn = turn;
        await turn.JoinAsync(call).ConfigureAwait(false);
        return turn;
    }
}
