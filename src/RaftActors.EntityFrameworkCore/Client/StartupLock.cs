using System.Diagnostics;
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
/// still write. <c>Program.cs</c> may also go on after the host has started. Nothing signals the end of that code, which may be a loop that
/// never ends, so it gets <i>late turns</i>, which end by the clock.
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

    /// <summary>
    /// How long the node keeps the lock after its host has started, in case <c>Program.cs</c> now writes what it has decided before.
    /// </summary>
    private static readonly TimeSpan MaxIdleAfterStart = TimeSpan.FromSeconds(2);

    /// <summary>How long a late turn lasts without a use of a database. The next node's start-up code waits for that long.</summary>
    private static readonly TimeSpan MaxIdleInLateTurn = TimeSpan.FromSeconds(8);

    /// <summary>
    /// How long a late turn may last, or go on after a migration. Code that is still busy then is the application's ordinary work.
    /// </summary>
    private static readonly TimeSpan MaxLateTurn = TimeSpan.FromSeconds(20);

    /// <summary>For how long after the host's start a late turn may be asked for.</summary>
    private static readonly TimeSpan LatePeriod = TimeSpan.FromMinutes(1);

    /// <summary>How often the limits of late turns are checked.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    private readonly HostPhase _phase;

    /// <summary>Cancelled when no more code counts as start-up code. That releases the lock, and ends all waits for it.</summary>
    private readonly CancellationTokenSource _ended = new();

    /// <summary>Keeps a call from beginning while an unused lock is being released, and guards the time of a late turn.</summary>
    private readonly Lock _idleGate = new();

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

    /// <summary>The reservation of another node that this one has last seen, and the timestamp at which it first did.</summary>
    private (long Id, long SeenAt) _reservation;

    /// <summary>The log of the node that has last asked for the lock.</summary>
    private volatile ILoggingAdapter _log = NoLogger.Instance;

    /// <summary>The <see cref="Stopwatch"/> timestamp from which the current late turn is measured; null outside of one.</summary>
    private long? _lateTurnBeganAt;

    /// <summary>True once the code of <c>Program.cs</c> has had the lock.</summary>
    private volatile bool _isUsedByProgram;

    /// <summary>True if the start-up code has run a query since its last commit.</summary>
    private volatile bool _hasQueriedLast;

    /// <summary>
    /// True once this node has decided to start without the start-up lock, because the lock's database is not deployed yet or takes no
    /// writes.
    /// </summary>
    private volatile bool _isBypassed;

    /// <summary>
    /// How many calls of the start-up code are using or waiting for a database. While there is one, the code is not idle, and does not lose
    /// the start-up lock for that.
    /// </summary>
    private int _openCalls;

    /// <summary>
    /// How many migrations the start-up code is running. While there is one, the code may keep other nodes waiting for longer than
    /// <see cref="MaxDuration"/>.
    /// </summary>
    private int _openMigrations;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the start-up code's last database call ended. Its idle time runs from here.
    /// </summary>
    private long _lastActiveAt = Stopwatch.GetTimestamp();

    /// <summary>Creates the lock of one application, not yet held. It is released by itself when the start-up code has ended.</summary>
    public StartupLock(HostPhase phase)
    {
        _phase = phase;
        phase.Started.UnsafeRegister(state => _ = WatchLateTurnsAsync(), null);
    }

    /// <summary>
    /// True if the calling code has to take this lock to use a database. False for all but start-up code, and if this node has to start
    /// without the lock.
    /// </summary>
    public bool IsActive => !_isBypassed && !_ended.IsCancellationRequested && _phase.IsStartupCode;

    /// <summary>
    /// The database that the start-up code has connected to last; null before the first. If a rolling deployment has not brought that one
    /// to enough nodes, the start-up lock is given up early, because those nodes may be waiting for it.
    /// </summary>
    public DatabaseClient? LastRequestedDatabase { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Marks a database call of the start-up code as running, until the result is disposed. Meanwhile the code does not count as idle, and
    /// so does not lose the lock for that.
    /// </summary>
    public IDisposable BeginCall()
    {
        lock (_idleGate)
        {
            Interlocked.Increment(ref _openCalls);
        }

        return new Scope(() =>
        {
            Volatile.Write(ref _lastActiveAt, Stopwatch.GetTimestamp());
            Interlocked.Decrement(ref _openCalls);
        });
    }

    /// <summary>
    /// Marks a migration as running, until the result is disposed. Meanwhile the start-up code may keep the lock for longer than
    /// <see cref="MaxDuration"/>.
    /// </summary>
    public IDisposable BeginMigration()
    {
        Interlocked.Increment(ref _openMigrations);
        return new Scope(() =>
        {
            lock (_idleGate)
            {
                _lateTurnBeganAt = _lateTurnBeganAt is null ? null : Stopwatch.GetTimestamp();
                Interlocked.Decrement(ref _openMigrations);
            }
        });
    }

    /// <summary>
    /// True if the start-up code does not hold the lock, or has used no database for the given time. A migration of such code counts as
    /// idle, and may lose the write lock of its database. Always false once the host has started.
    /// </summary>
    public bool IsStalled(TimeSpan limit) => !_phase.HasStarted && (_hold?.IsHeld != true || IsIdle(limit));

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

            OnEntered();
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

    /// <summary>True if the start-up code has no database call running, and has had none for the given time.</summary>
    private bool IsIdle(TimeSpan limit) =>
        Volatile.Read(ref _openCalls) == 0 && Stopwatch.GetElapsedTime(Volatile.Read(ref _lastActiveAt)) > limit;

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
            if (await StartupHold.TryAcquireAsync(client, previous, WhyHung, HasExpired, call).ConfigureAwait(false) is { } hold)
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

    /// <summary>True if this node has seen the same reservation of another node for as long as start-up code may be idle.</summary>
    private bool HasExpired(long reservation)
    {
        if (_reservation.Id != reservation)
        {
            _reservation = (reservation, Stopwatch.GetTimestamp());
        }

        return Stopwatch.GetElapsedTime(_reservation.SeenAt) > MaxIdle;
    }

    /// <summary>Begins a late turn, if the code of <c>Program.cs</c> has got the lock after the host's start.</summary>
    private void OnEntered()
    {
        lock (_idleGate)
        {
            _isUsedByProgram |= _phase.IsProgram;
            if (_phase.IsProgram && _phase.HasStarted)
            {
                _lateTurnBeganAt ??= Stopwatch.GetTimestamp();
            }
        }
    }

    /// <summary>Runs from the host's start until no more code counts as start-up code, and releases the lock when it is unused.</summary>
    private async Task WatchLateTurnsAsync()
    {
        await EndReservationAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _lastActiveAt, Stopwatch.GetTimestamp());
        while (!_isBypassed && !_phase.IsStopping && CheckLateTurn())
        {
            await Task.Delay(CheckInterval, CancellationToken.None).ConfigureAwait(false);
        }

        _ended.Cancel();
    }

    /// <summary>
    /// Takes the lock that an early node has reserved, if the host has started without using a database. Other nodes would otherwise wait
    /// until the reservation expires.
    /// </summary>
    private async Task EndReservationAsync()
    {
        while (!_isBypassed && _reservedBy?.Successor is { } source)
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

    /// <summary>Releases the lock if it is unused. Returns false when no more code counts as start-up code.</summary>
    private bool CheckLateTurn()
    {
        lock (_idleGate)
        {
            // A migration that hangs loses the lock through WhyHung.
            if (Volatile.Read(ref _openMigrations) > 0)
            {
                return true;
            }

            if (_lateTurnBeganAt is not { } beganAt)
            {
                if (IsIdle(MaxIdleAfterStart) || (!_isUsedByProgram && Volatile.Read(ref _openCalls) == 0))
                {
                    ReleaseUntilNextUse();
                }

                return _phase.SinceStart < LatePeriod || Volatile.Read(ref _openCalls) > 0;
            }

            if (IsIdle(MaxIdleInLateTurn))
            {
                _interrupted = _hasQueriedLast ? _hold : null;
                _lateTurnBeganAt = null;
                ReleaseUntilNextUse();
                return true;
            }

            bool isOver = Stopwatch.GetElapsedTime(beganAt) > MaxLateTurn;
            if (isOver && _hold is { IsWanted: true })
            {
                StoreQueryLogLines.StartupLockUnused(_log, $"it has gone on for {MaxLateTurn.TotalSeconds} s after the host's start");
            }

            return !isOver;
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
        if (IsIdle(MaxIdle))
        {
            reason = $"it has not used a database for {MaxIdle.TotalSeconds} s, while they were waiting";
        }
        else if (waited > MaxRolloutWait && LastRequestedDatabase is { Link.Status.AwaitsRollout: true } missing)
        {
            // The deployment cannot reach the other nodes while they wait.
            reason = $"it needs the database {missing.Name}, which not all nodes have yet";
        }
        else if (waited > MaxDuration && Volatile.Read(ref _openMigrations) == 0)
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
        _isBypassed = true;
        StoreQueryLogLines.StartupLockUnused(_log, reason);
    }

    /// <summary>Runs an action when it is disposed.</summary>
    private sealed class Scope(Action end) : IDisposable
    {
        public void Dispose() => end();
    }
}
