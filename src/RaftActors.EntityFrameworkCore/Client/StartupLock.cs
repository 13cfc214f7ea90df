using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Lets one node at a time run its start-up code. It is the write lock of a database of its own, so requests and jobs never wait for it. A
/// node takes it with its first statement, and keeps it until its host has started, also across the restart of an early node. Thread-safe.
/// </summary>
/// <remarks>
/// A node that is silent or hangs loses the lock, and takes it again if it continues. <see cref="StartupHold"/> then decides whether it may
/// still write. <c>Program.cs</c> may also go on after the host has started, in <see cref="LateTurns"/>.
/// </remarks>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and lives as long as the host's tokens.")]
internal sealed class StartupLock
{
    /// <summary>
    /// How long start-up code may leave its databases unused before it loses the lock. It applies only while another node waits.
    /// </summary>
    private static readonly TimeSpan MaxIdle = TimeSpan.FromMinutes(1);

    /// <summary>How long start-up code may keep another node waiting before it loses the lock, unless it is running a migration.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(10);

    /// <summary>
    /// How long start-up code may keep another node waiting while it needs a database that a rolling deployment has not brought to enough
    /// nodes. The deployment cannot go on while they wait.
    /// </summary>
    private static readonly TimeSpan MaxRolloutWait = TimeSpan.FromSeconds(10);

    /// <summary>How often a node logs that it is still waiting for the start-up lock.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>The pause before the next attempt to get the lock, after a transient failure.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly HostPhase _phase;
    private readonly StartupActivity _activity = new();
    private readonly LateTurns _lateTurns;

    /// <summary>Another node's reservation holds for as long as start-up code may be idle.</summary>
    private readonly ReservationWatch _reservations = new(MaxIdle);

    /// <summary>Cancelled when no more code counts as start-up code. That releases the lock, and ends all waits for it.</summary>
    private readonly CancellationTokenSource _ended = new();

    /// <summary>Lets only one of this node's callers at a time acquire or confirm the lock.</summary>
    private readonly FifoGate _gate = new();

    /// <summary>
    /// This node's latest period with the start-up lock, which it may have lost since; null before the first, and after
    /// <see cref="ReleaseUntilNextUse"/>. Only the caller inside <see cref="_gate"/> sets a new one.
    /// </summary>
    private volatile StartupHold? _hold;

    /// <summary>
    /// The hold of the last late turn, if that has ended in a pause after a query; otherwise null. The code may still write what it has
    /// concluded from that query, so the next hold checks whether another node has written since.
    /// </summary>
    private volatile StartupHold? _interrupted;

    /// <summary>The lock's source on an early node that has reserved it as it stopped; null once this node has the lock again.</summary>
    private volatile DatabaseSource? _reservedBy;

    /// <summary>The log of the node that has last asked for the lock.</summary>
    private volatile ILoggingAdapter _log = NoLogger.Instance;

    /// <summary>True if the start-up code has run a query since its last commit.</summary>
    private volatile bool _hasQueriedLast;

    /// <summary>Creates the lock of one application, not yet held. It is released by itself when the start-up code has ended.</summary>
    public StartupLock(HostPhase phase)
    {
        _phase = phase;
        _lateTurns = new LateTurns(this, _activity, phase);
        phase.Started.UnsafeRegister(state => _ = WatchLateTurnsAsync(), null);
    }

    /// <summary>
    /// True if the calling code has to take this lock to use a database. False for all but start-up code, and if this node has to start
    /// without the lock.
    /// </summary>
    public bool IsActive => !IsBypassed && !_ended.IsCancellationRequested && _phase.IsStartupCode;

    /// <summary>
    /// True once this node has decided to start without the start-up lock, because the lock's database is not deployed yet or takes no
    /// writes.
    /// </summary>
    public bool IsBypassed { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The database that the start-up code has connected to last; null before the first. If a rolling deployment has not brought that one
    /// to enough nodes, the start-up lock is given up early, because those nodes may be waiting for it.
    /// </summary>
    public DatabaseClient? LastRequestedDatabase { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="StartupActivity.BeginCall"/>
    public IDisposable BeginCall() => _activity.BeginCall();

    /// <summary>
    /// Marks a migration as running, until the result is disposed. Meanwhile the start-up code may keep the lock for longer than
    /// <see cref="MaxDuration"/>.
    /// </summary>
    public IDisposable BeginMigration() => _activity.BeginMigration();

    /// <summary>
    /// True if the start-up code does not hold the lock, or has used no database for the given time. A migration of such code counts as
    /// idle, and may lose the write lock of its database. Always false once the host has started.
    /// </summary>
    public bool IsStalled(TimeSpan limit) => !_phase.HasStarted && (_hold?.IsHeld != true || _activity.IsIdle(limit));

    /// <summary>
    /// Notes a query of the start-up code. After the host's start, that code may be ordinary work which must not fail for good, so its
    /// next write is taken to rest on this query, and not on any from before it has lost the lock.
    /// </summary>
    public void OnQuery()
    {
        _hasQueriedLast = true;
        if (_phase.HasStarted)
        {
            _hold?.IsOutdated = false;
        }
    }

    /// <summary>Waits without a timeout until this node has the start-up lock, or no longer needs it.</summary>
    /// <param name="source">The source of <see cref="OwnDatabases.Startup"/> on the caller's node.</param>
    /// <param name="database">The database that the caller is about to use.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="OperationCanceledException">The call is cancelled, or the host has been told to stop.</exception>
    public async ValueTask EnterAsync(DatabaseSource source, DatabaseClient database, CallContext call)
    {
        CancellationToken ended = _phase.IsProgram ? _ended.Token : _phase.Started;
        using CancellationTokenSource any = CancellationTokenSource.CreateLinkedTokenSource(call.Token, ended, source.HostStoppingToken());
        CallContext waiting = new(call.IsAsync, CallContext.Unlimited, any.Token);
        try
        {
            using FifoGate.Pass pass = await _gate.EnterAsync(waiting).ConfigureAwait(false);
            while (IsActive && !await TryEnterAsync(source, database, waiting).ConfigureAwait(false))
            {
                await waiting.PauseAsync(RetryDelay).ConfigureAwait(false);
            }

            _lateTurns.OnEntered();
        }
        catch (OperationCanceledException) when (!IsActive && !call.Token.IsCancellationRequested)
        {
            // The caller no longer counts as start-up code. It may be a background service, whose host has started meanwhile.
        }
    }

    /// <summary>
    /// Releases the start-up lock, for instance while the start-up code waits for an operator to allow a migration that a restore has
    /// undone, so that nodes with another build can start. The code's next statement acquires it again.
    /// </summary>
    public void ReleaseUntilNextUse() => Interlocked.Exchange(ref _hold, null)?.Dispose();

    /// <summary>Releases the lock in a pause of a late turn. If a query came last, the next hold checks whether it is outdated.</summary>
    public void Interrupt()
    {
        _interrupted = _hasQueriedLast ? _hold : null;
        ReleaseUntilNextUse();
    }

    /// <summary>Logs why the start-up code is about to lose the lock, if another node is waiting for it.</summary>
    public void LogLossIfWanted(string reason)
    {
        if (_hold is { IsWanted: true })
        {
            StoreQueryLogLines.StartupLockUnused(_log, reason);
        }
    }

    /// <summary>
    /// Checks that start-up code may still commit: it holds the start-up lock, and has not read outdated data. It is called before each
    /// commit, under the write lock of that database, so it fails rather than wait for a start-up lock that was lost.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another node's start-up code has written since this one's first read.</exception>
    /// <exception cref="SqliteException">This node has lost the lock since the transaction began.</exception>
    public async ValueTask ConfirmWriteAsync(CallContext call)
    {
        StartupHold? hold = _hold;
        if (hold is { IsOutdated: true })
        {
            throw Failures.StartupOutdated();
        }

        _hasQueriedLast = false;
        if (hold is null)
        {
            return;
        }

        bool isHeld = await hold.ConfirmAsync(isForWrite: true, call).ConfigureAwait(false);
        if (!isHeld && IsActive)
        {
            throw Failures.LockLost("this node has lost the start-up lock to another node");
        }
    }

    /// <summary>
    /// Makes one attempt to get ready to use a database: confirms or acquires the lock, and waits out the commits of earlier holders.
    /// Returns false if this node does not have the lock, or has to try again.
    /// </summary>
    private async ValueTask<bool> TryEnterAsync(DatabaseSource source, DatabaseClient database, CallContext call)
    {
        if (_hold is not { } hold || !await hold.ConfirmAsync(isForWrite: false, call).ConfigureAwait(false))
        {
            await TryAcquireAsync(source, call).ConfigureAwait(false);
        }

        return _hold is { IsHeld: true } held && await held.TryAwaitEarlierCommitsAsync(database, call).ConfigureAwait(false);
    }

    /// <summary>
    /// Makes one attempt to acquire the lock, and stores the new hold. If the lock's database is not deployed yet or takes no writes, this
    /// node continues without the lock. After a transient failure, or if the lock is reserved, the caller tries again.
    /// </summary>
    private async ValueTask TryAcquireAsync(DatabaseSource source, CallContext call)
    {
        _log = source.Log;
        if (await source.ConnectUnlessDeployingAsync(call).ConfigureAwait(false) is not { } client)
        {
            ContinueWithoutLock("the deployment that adds the start-up lock has not reached all nodes");
            return;
        }

        using CancellationTokenSource waited = new();
        _ = ReportWaitAsync(waited.Token);
        try
        {
            StartupHold? previous = _hold ?? _interrupted;
            StartupHold? hold =
                await StartupHold.TryAcquireAsync(client, previous, WhyHung, _reservations.HasExpired, call).ConfigureAwait(false);
            if (hold is not null)
            {
                Keep(hold, source, client);
            }
        }
        catch (ProposalFailedException e) when (WriteLock.IsUnavailable(e))
        {
            // A node whose database is up to date must start all the same.
            ContinueWithoutLock(e.Message.TrimEnd('.'));
        }
        catch (Exception e) when (StartupHold.IsTransient(e) && !client.HasStopped)
        {
            // The caller tries again, and the next connection logs what it waits for.
        }
        finally
        {
            waited.Cancel();
        }
    }

    /// <summary>Stores a new hold, and arranges for its end.</summary>
    private void Keep(StartupHold hold, DatabaseSource source, DatabaseClient client)
    {
        _hold = hold;
        _interrupted = null;
        _reservedBy = null;
        _ended.Token.Register(hold.Dispose);
        source.HostStoppingToken().Register(hold.Dispose);
        client.Link.BeforeShutdown = async () =>
        {
            // The start-up code goes on, and may write on the host's node what it has decided on this one.
            if (source.IsEarly && hold.IsHeld)
            {
                _reservedBy = source;
                await hold.ReserveAsync().ConfigureAwait(false);
            }

            await client.CloseAsync().ConfigureAwait(false);
        };
    }

    /// <summary>Runs from the host's start until no more code counts as start-up code, and releases the lock when it is unused.</summary>
    private async Task WatchLateTurnsAsync()
    {
        await EndReservationAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _lateTurns.WatchAsync().ConfigureAwait(false);
        _ended.Cancel();
    }

    /// <summary>
    /// Takes the lock that an early node has reserved, if the host has started without using a database. Other nodes would otherwise wait
    /// until the reservation expires.
    /// </summary>
    private async Task EndReservationAsync()
    {
        while (!IsBypassed && _reservedBy?.Successor is { } source)
        {
            CallContext call = new(IsAsync: true, CallContext.Unlimited, source.HostStoppingToken());
            using FifoGate.Pass pass = await _gate.EnterAsync(call).ConfigureAwait(false);
            if (_reservedBy is not null)
            {
                await TryAcquireAsync(source, call).ConfigureAwait(false);
                await call.PauseAsync(RetryDelay).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Logs periodically that this node is waiting for the start-up lock, until the token is cancelled.</summary>
    private async Task ReportWaitAsync(CancellationToken waited)
    {
        while (true)
        {
            await Task.Delay(ReportInterval, waited).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (waited.IsCancellationRequested)
            {
                return;
            }

            StoreQueryLogLines.AwaitsStartup(_log);
        }
    }

    /// <summary>
    /// Decides whether this node's start-up code has held up other nodes for too long. Returns null while it may keep the lock. Otherwise
    /// it logs and returns the reason, which ends the hold.
    /// </summary>
    /// <param name="waited">How long other nodes have been waiting.</param>
    private string? WhyHung(TimeSpan waited)
    {
        string? reason = null;
        if (_activity.IsIdle(MaxIdle))
        {
            reason = $"it has not used a database for {MaxIdle.TotalSeconds} s, while they were waiting";
        }
        else if (waited > MaxRolloutWait && LastRequestedDatabase is { Link.Status.AwaitsRollout: true } missing)
        {
            // The deployment cannot reach the other nodes while they wait.
            reason = $"it needs the database {missing.Name}, which not all nodes have yet";
        }
        else if (waited > MaxDuration && !_activity.IsMigrating)
        {
            reason = $"they have waited for it for {MaxDuration.TotalMinutes} minutes";
        }

        if (reason is not null)
        {
            StoreQueryLogLines.StartupLockUnused(_log, reason);
        }

        return reason;
    }

    /// <summary>Lets this node's start-up code run without the lock from now on, and logs why.</summary>
    private void ContinueWithoutLock(string reason)
    {
        IsBypassed = true;
        StoreQueryLogLines.StartupLockUnused(_log, reason);
    }
}
