using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Lets one node at a time use its databases before its host has started. It is the write lock of a database of its own, so running nodes
/// never wait for it. A node takes it with its first statement, and releases it when its host has started. Thread-safe.
/// </summary>
/// <remarks>
/// A node that is silent or hangs loses the lock, and takes it again if it continues. <see cref="StartupHold"/> then decides whether it may
/// still write.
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

    /// <summary>The source of <see cref="OwnDatabases.Startup"/>, the database whose write lock this is.</summary>
    private readonly DatabaseSource _source;

    private readonly ILoggingAdapter _log;

    /// <summary>Cancelled when the host has started, which is the end of its start-up code.</summary>
    private readonly CancellationToken _hostStarted;

    /// <summary>Cancelled when the host has started or is stopping. That releases the lock, and ends all waits for it.</summary>
    private readonly CancellationTokenSource _ended;

    /// <summary>Lets only one of this node's callers at a time acquire or confirm the lock.</summary>
    private readonly FifoGate _gate = new();

    /// <summary>
    /// This node's latest period with the start-up lock, which it may have lost since; null before the first, and after
    /// <see cref="ReleaseUntilNextUse"/>. Only the caller inside <see cref="_gate"/> sets a new one.
    /// </summary>
    private volatile StartupHold? _hold;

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

    /// <summary>Creates the lock of one node, not yet held. It is released by itself when the host has started or is stopping.</summary>
    /// <param name="source">The source of <see cref="OwnDatabases.Startup"/>.</param>
    /// <param name="hosted">The life cycle of the host.</param>
    /// <param name="log">The log for waits, and for start-up code that runs without the lock.</param>
    public StartupLock(DatabaseSource source, HostedStreams.Started hosted, ILoggingAdapter log)
    {
        _source = source;
        _log = log;
        _hostStarted = hosted.HostStarted;
        _ended = CancellationTokenSource.CreateLinkedTokenSource(hosted.HostStarted, hosted.HostStopping);
        _ended.Token.Register(() => _hold?.Dispose());
    }

    /// <summary>
    /// True while uses of a database have to take this lock. False once the host has started, and if this node has to start without the
    /// lock.
    /// </summary>
    public bool IsActive => !_isBypassed && !_hostStarted.IsCancellationRequested;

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
        Interlocked.Increment(ref _openCalls);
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
        return new Scope(() => Interlocked.Decrement(ref _openMigrations));
    }

    /// <summary>
    /// True if the start-up code does not hold the lock, or has used no database for the given time. A migration of such code counts as
    /// idle, and may lose the write lock of its database.
    /// </summary>
    public bool IsStalled(TimeSpan limit) => _hold?.IsHeld != true || IsIdle(limit);

    /// <summary>Waits without a timeout until this node has the start-up lock, or no longer needs it.</summary>
    /// <param name="database">The database that the caller is about to use.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="OperationCanceledException">The call is cancelled, or the host has been told to stop.</exception>
    public async ValueTask EnterAsync(DatabaseClient database, CallContext call)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(call.Token, _ended.Token);
        CallContext waiting = new(call.IsAsync, CallContext.Unlimited, either.Token);
        try
        {
            using FifoGate.Pass pass = await _gate.EnterAsync(waiting).ConfigureAwait(false);
            while (IsActive && !await TryEnterAsync(database, waiting).ConfigureAwait(false))
            {
                await waiting.PauseAsync(RetryDelay).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!IsActive && !call.Token.IsCancellationRequested)
        {
            // The caller is a background service, and the host has started meanwhile.
        }
    }

    /// <summary>
    /// Releases the start-up lock while the start-up code waits for an operator to allow a migration that a restore has undone, so that
    /// nodes with another build can start. The code's next statement acquires it again.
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
    private async ValueTask<bool> TryEnterAsync(DatabaseClient database, CallContext call)
    {
        if (_hold is not { } hold || !await hold.ConfirmAsync(isForWrite: false, call).ConfigureAwait(false))
        {
            await TryAcquireAsync(call).ConfigureAwait(false);
        }

        return _hold is { IsHeld: true } held && await held.TryAwaitEarlierCommitsAsync(database, call).ConfigureAwait(false);
    }

    /// <summary>
    /// Makes one attempt to acquire the lock, and stores the new hold. If the lock's database is not deployed yet or takes no writes, this
    /// node continues without the lock. After a transient failure, the caller tries again.
    /// </summary>
    private async ValueTask TryAcquireAsync(CallContext call)
    {
        if (await _source.ConnectUnlessDeployingAsync(call).ConfigureAwait(false) is not { } client)
        {
            ContinueWithoutLock("the deployment that adds the start-up lock has not reached all nodes");
            return;
        }

        using CancellationTokenSource waited = new();
        _ = ReportWaitAsync(waited.Token);
        try
        {
            _hold = await StartupHold.AcquireAsync(client, _hold, WhyHung, call).ConfigureAwait(false);

            // The host may have started before its callback could see this hold.
            if (_ended.IsCancellationRequested)
            {
                _hold.Dispose();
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
