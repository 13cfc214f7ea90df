using System.Diagnostics;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// What start-up code is doing with its databases, which decides how long it keeps the <see cref="StartupLock"/>. Thread-safe.
/// </summary>
internal sealed class StartupActivity
{
    /// <summary>
    /// How many calls of the start-up code are using or waiting for a database. While there is one, the code is not idle, and does not lose
    /// the start-up lock for that.
    /// </summary>
    private int _openCalls;

    /// <summary>
    /// How many migrations the start-up code is running. While there is one, the code may keep other nodes waiting for longer than
    /// usual.
    /// </summary>
    private int _openMigrations;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the start-up code's last database call ended. Its idle time runs from here.
    /// </summary>
    private long _lastActiveAt = Stopwatch.GetTimestamp();

    /// <summary>No call begins and no migration ends while this is locked, so an unused start-up lock can be released under it.</summary>
    public Lock Gate { get; } = new();

    public bool HasOpenCalls => Volatile.Read(ref _openCalls) > 0;

    public bool IsMigrating => Volatile.Read(ref _openMigrations) > 0;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the last migration ended; lower than any other before the first. Read it under
    /// <see cref="Gate"/>.
    /// </summary>
    public long MigrationEndedAt { get; private set; } = long.MinValue;

    /// <summary>
    /// Marks a database call of the start-up code as running, until the result is disposed. Meanwhile the code does not count as idle, and
    /// so does not lose the lock for that.
    /// </summary>
    public IDisposable BeginCall()
    {
        lock (Gate)
        {
            Interlocked.Increment(ref _openCalls);
        }

        return new Scope(() =>
        {
            RestartIdleTime();
            Interlocked.Decrement(ref _openCalls);
        });
    }

    /// <summary>Marks a migration as running, until the result is disposed.</summary>
    public IDisposable BeginMigration()
    {
        Interlocked.Increment(ref _openMigrations);
        return new Scope(() =>
        {
            lock (Gate)
            {
                MigrationEndedAt = Stopwatch.GetTimestamp();
                Interlocked.Decrement(ref _openMigrations);
            }
        });
    }

    /// <summary>Counts the idle time from now on.</summary>
    public void RestartIdleTime() => Volatile.Write(ref _lastActiveAt, Stopwatch.GetTimestamp());

    /// <summary>True if the start-up code has no database call running, and has had none for the given time.</summary>
    public bool IsIdle(TimeSpan limit) => !HasOpenCalls && Stopwatch.GetElapsedTime(Volatile.Read(ref _lastActiveAt)) > limit;

    /// <summary>Runs an action when it is disposed.</summary>
    private sealed class Scope(Action end) : IDisposable
    {
        public void Dispose() => end();
    }
}
