using System.Diagnostics;
using RaftActors.Configuration;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// This node's way to the database's write lock. Its writers queue here, and follow each other within a <see cref="NodeTurn"/>. So a node
/// has one place in the replicated queue, and delays the others only once if it dies. Thread-safe.
/// </summary>
internal sealed class WriteLock(DatabaseClient client)
{
    private static readonly AsyncLocal<LockHold?> Migrating = new();

    private readonly FifoGate _gate = new();

    // The latest turn, which may still be joining the queue, or may have ended. Only the caller within the gate sets it.
    private volatile NodeTurn? _turn;
    private long _arrivals;

    /// <summary>How many transactions have begun to wait so far. Each has the next number.</summary>
    public long Arrivals => Interlocked.Read(ref _arrivals);

    /// <summary>No writer of this node holds the lock or waits for it.</summary>
    public bool IsIdle => _gate.IsFree;

    /// <summary>The calling code runs within a migration, as seeding through another context does.</summary>
    public bool IsInMigration => Migration is not null;

    private LockHold? Migration => Migrating.Value is { HasEnded: false } hold && hold.Turn.Client == client ? hold : null;

    public static TimeSpan RenewalInterval(StreamSettings settings) => settings.ElectionTimeoutMax / 8;

    /// <summary>How long a head may be silent: for a node's turn, longer than an election. The shared turn loses only its place.</summary>
    public static TimeSpan PatienceWith(Turn head, StreamSettings settings) =>
        head.Ticket == Turn.Shared ? RenewalInterval(settings) / 2 : settings.ElectionTimeoutMax * 1.5;

    /// <summary>Whether the stream has refused a request because it takes no writes at present.</summary>
    public static bool IsUnavailable(ProposalFailedException failure) =>
        failure.Answer is ProposalRefused { Code: RefusalCode.ReadOnly or RefusalCode.DiskFull };

    /// <summary>Returns a hold with a draft that has every write which was acknowledged before this call.</summary>
    /// <param name="owner">The name of the context, for health and the log.</param>
    /// <param name="signature">The <see cref="Sqlite.Clients.OwnFunctions.Signature"/> of the transaction's connection.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<LockHold> ForTransactionAsync(string owner, string signature, Call call)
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

                if (turn.Refusal is not null || (migration is not null && !turn.IsHeld) || call.IsOver)
                {
                    throw Failures.LockLost(turn.WhyLost);
                }
            }
        }
        catch
        {
            // This also decides whether the turn goes on. Otherwise a node whose callers all give up would keep it for ever.
            hold?.Dispose();
            pass.Dispose();
            throw;
        }
    }

    /// <summary>Returns a hold that has a turn of its own, and no draft. That turn ends with the hold.</summary>
    /// <param name="owner">The name of the context, for health and the log.</param>
    /// <param name="kind">Any kind that is no transaction.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask<LockHold> ForWholeTurnAsync(string owner, HoldKind kind, Call call)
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

    /// <summary>Runs work that no other writer may interleave with, however long it takes. Its transactions commit one by one.</summary>
    public async ValueTask<T> MigrateAsync<T>(string owner, Call call, Func<ValueTask<T>> work)
    {
        if (IsInMigration)
        {
            return await work().ConfigureAwait(false);
        }

        using IDisposable? migration = client.Startup?.BeginMigration();
        using LockHold hold = await ForWholeTurnAsync(owner, HoldKind.Migration, call.Restart(Call.Unlimited)).ConfigureAwait(false);
        Migrating.Value = hold;
        return await work().ConfigureAwait(false);
    }

    /// <summary>Ends a turn that only waits for this node's next transaction.</summary>
    public void EndIdleTurn()
    {
        if (_turn is { IsHeld: true } turn && IsIdle)
        {
            turn.EndIfHolderIs(holder: null, whyLost: null);
        }
    }

    /// <summary>Gives up this node's ticket, which would otherwise hold up the other nodes until they evict it.</summary>
    public Task LeaveBeforeStopAsync() => _turn?.LeaveBeforeStopAsync() ?? Task.CompletedTask;

    /// <summary>While the stream takes no writes, a transaction runs without the lock. Some applications open one for each query.</summary>
    private async ValueTask<NodeTurn> TurnForTransactionAsync(FifoGate.Pass pass, Call call)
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

    private async ValueTask<NodeTurn> JoinAsync(Call call)
    {
        NodeTurn? recent = _turn is { } last && Stopwatch.GetElapsedTime(last.ReleasedAt) < NodeTurn.Length ? last : null;
        NodeTurn turn = new(client, recent);
        _turn = turn;
        await turn.JoinAsync(call).ConfigureAwait(false);
        return turn;
    }
}
