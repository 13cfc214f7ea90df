using System.Diagnostics;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Decides how long <c>Program.cs</c> has the <see cref="StartupLock"/> after its host has started. Nothing signals the end of that code,
/// which may be a loop that never ends, so it gets <i>late turns</i>, which end by the clock. Thread-safe.
/// </summary>
/// <remarks>The fields are guarded by <see cref="StartupActivity.Gate"/>.</remarks>
internal sealed class LateTurns(StartupLock startup, StartupActivity activity, HostPhase phase)
{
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

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the current late turn began; null outside of one.</summary>
    private long? _beganAt;

    /// <summary>True once the code of <c>Program.cs</c> has had the lock.</summary>
    private bool _isUsedByProgram;

    /// <summary>Begins a late turn, if the code of <c>Program.cs</c> has got the lock after the host's start.</summary>
    public void OnEntered()
    {
        lock (activity.Gate)
        {
            _isUsedByProgram |= phase.IsProgram;
            if (phase.IsProgram && phase.HasStarted)
            {
                _beganAt ??= Stopwatch.GetTimestamp();
            }
        }
    }

    /// <summary>Releases the lock whenever it is unused. It runs from the host's start until no code counts as start-up code.</summary>
    public async Task WatchAsync()
    {
        activity.RestartIdleTime();
        while (!startup.IsBypassed && !phase.IsStopping && Check())
        {
            await Task.Delay(CheckInterval, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Releases the lock if it is unused. Returns false when no more code counts as start-up code.</summary>
    private bool Check()
    {
        lock (activity.Gate)
        {
            // A migration that hangs loses the lock only if another node is waiting, which the lock itself decides.
            if (activity.IsMigrating)
            {
                return true;
            }

            return _beganAt is { } beganAt ? CheckTurn(beganAt) : CheckBetweenTurns();
        }
    }

    private bool CheckBetweenTurns()
    {
        if (activity.IsIdle(MaxIdleAfterStart) || (!_isUsedByProgram && !activity.HasOpenCalls))
        {
            startup.ReleaseUntilNextUse();
        }

        return phase.SinceStart < LatePeriod || activity.HasOpenCalls;
    }

    private bool CheckTurn(long beganAt)
    {
        if (activity.IsIdle(MaxIdleInLateTurn))
        {
            _beganAt = null;
            startup.Interrupt();
            return true;
        }

        bool isOver = Stopwatch.GetElapsedTime(Math.Max(beganAt, activity.MigrationEndedAt)) > MaxLateTurn;
        if (isOver)
        {
            startup.LogLossIfWanted($"it has gone on for {MaxLateTurn.TotalSeconds} s after the host's start");
        }

        return !isOver;
    }
}
