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
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and lives as long as the host's tokens.")]
internal sealed class StartupLock
{
    // These limits apply only while another node waits.
    private static readonly TimeSpan MaxIdle = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan MaxRolloutWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly DatabaseSource _source;
    private readonly ILoggingAdapter _log;
    private readonly CancellationToken _hostStarted;
    private readonly CancellationTokenSource _ended;
    private readonly FifoGate _gate = new();

    // The latest hold, which may have been lost. Only the caller within the gate sets it.
    private volatile StartupHold? _hold;
    private volatile bool _isUnused;
    private int _openCalls;
    private int _openMigrations;
    private long _usedAt = Stopwatch.GetTimestamp();

    /// <param name="source">The source of <see cref="OwnDatabases.Startup"/>.</param>
    /// <param name="hosted">The life cycle of the host.</param>
    /// <param name="log">Learns of waits, and of start-up code that runs without the lock.</param>
    public StartupLock(DatabaseSource source, HostedStreams.Started hosted, ILoggingAdapter log)
    {
        _source = source;
        _log = log;
        _hostStarted = hosted.HostStarted;
        _ended = CancellationTokenSource.CreateLinkedTokenSource(hosted.HostStarted, hosted.HostStopping);
        _ended.Token.Register(() => _hold?.Dispose());
    }

    /// <summary>False once the host has started, and if this node has to start without the lock.</summary>
    public bool IsActive => !_isUnused && !_hostStarted.IsCancellationRequested;

    /// <summary>The database that the start-up code has asked for last.</summary>
    public DatabaseClient? Needed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Until the result is disposed, the start-up code is waiting for a database, and so does not count as idle.</summary>
    public IDisposable BeginCall()
    {
        Interlocked.Increment(ref _openCalls);
        return new Scope(() =>
        {
            Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp());
            Interlocked.Decrement(ref _openCalls);
        });
    }

    /// <summary>Until the result is disposed, the start-up code may take longer than <see cref="MaxDuration"/>.</summary>
    public IDisposable BeginMigration()
    {
        Interlocked.Increment(ref _openMigrations);
        return new Scope(() => Interlocked.Decrement(ref _openMigrations));
    }

    /// <summary>Whether the start-up code has lost the lock, or has not used a database for so long.</summary>
    public bool IsStalled(TimeSpan limit) => _hold?.IsHeld != true || IsIdle(limit);

    /// <summary>Waits without a limit until this node has the lock, or no longer needs it.</summary>
    /// <param name="database">The database that the caller is about to use.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="OperationCanceledException">The call is cancelled, or the host has been told to stop.</exception>
    public async ValueTask EnterAsync(DatabaseClient database, Call call)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(call.Token, _ended.Token);
        Call waiting = new(call.IsAsync, Call.Unlimited, either.Token);
        try
        {
            using FifoGate.Pass pass = await _gate.EnterAsync(waiting).ConfigureAwait(false);
            while (IsActive && !await TryEnterAsync(database, waiting).ConfigureAwait(false))
            {
                await waiting.PauseAsync(Pause).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!IsActive && !call.Token.IsCancellationRequested)
        {
            // The caller is a background service, and the host has started meanwhile.
        }
    }

    /// <summary>Releases the lock while the start-up code waits for an operator. Its next statement takes it anew.</summary>
    public void Yield() => Interlocked.Exchange(ref _hold, null)?.Dispose();

    /// <summary>Called before each commit, under the write lock of its database. So it does not wait for a lock that was lost.</summary>
    /// <exception cref="InvalidOperationException">Another node's start-up code has written since this one's first read.</exception>
    /// <exception cref="SqliteException">This node has lost the lock since the transaction began.</exception>
    public async ValueTask ConfirmWriteAsync(Call call)
    {
        StartupHold? hold = _hold;
        if (hold is { IsOutdated: true })
        {
            throw Failures.StartupOutdated();
        }

        if (hold is not null && !await hold.ConfirmAsync(isForWrite: true, call).ConfigureAwait(false) && IsActive)
        {
            throw Failures.LockLost("this node has lost the start-up lock to another node");
        }
    }

    private bool IsIdle(TimeSpan limit) =>
        Volatile.Read(ref _openCalls) == 0 && Stopwatch.GetElapsedTime(Volatile.Read(ref _usedAt)) > limit;

    private async ValueTask<bool> TryEnterAsync(DatabaseClient database, Call call)
    {
        if (_hold is not { } hold || !await hold.ConfirmAsync(isForWrite: false, call).ConfigureAwait(false))
        {
            await TryAcquireAsync(call).ConfigureAwait(false);
        }

        return _hold is { IsHeld: true } held && await held.TryAwaitEarlierCommitsAsync(database, call).ConfigureAwait(false);
    }

    private async ValueTask TryAcquireAsync(Call call)
    {
        if (await _source.ConnectUnlessDeployingAsync(call).ConfigureAwait(false) is not { } client)
        {
            GoWithout("the deployment that adds the start-up lock has not reached all nodes");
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
            GoWithout(e.Message.TrimEnd('.'));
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

    private async Task ReportWaitAsync(CancellationToken waited)
    {
        while (true)
        {
            await Task.Delay(ReportEvery, waited).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (waited.IsCancellationRequested)
            {
                return;
            }

            StoreQueryLogLines.AwaitsStartup(_log);
        }
    }

    /// <summary>Null while the lock may be kept. Any other answer ends the hold.</summary>
    /// <param name="waited">How long other nodes have been waiting.</param>
    private string? WhyHung(TimeSpan waited)
    {
        string? reason = null;
        if (IsIdle(MaxIdle))
        {
            reason = $"it has not used a database for {MaxIdle.TotalSeconds} s, while they were waiting";
        }
        else if (waited > MaxRolloutWait && Needed is { Link.Status.AwaitsRollout: true } missing)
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

    private void GoWithout(string reason)
    {
        _isUnused = true;
        StoreQueryLogLines.StartupLockUnused(_log, reason);
    }

    private sealed class Scope(Action end) : IDisposable
    {
        public void Dispose() => end();
    }
}
