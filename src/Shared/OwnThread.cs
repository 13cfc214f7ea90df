using Akka.Actor;

namespace RaftActors.Threads;

/// <summary>
/// Runs work on a state that takes seconds or waits for the disk, on a thread that ends with it. The pool has few threads, and timers and
/// requests need them.
/// </summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class OwnThread
{
    /// <summary>Only with Akka's own scheduler. Another may keep virtual time, in which nothing may happen beside it.</summary>
    public static bool IsAllowed(ActorSystem system) => system.Scheduler is HashedWheelTimerScheduler;

    public static Task<T> Run<T>(Func<T> work) => Task.Factory.StartNew(
        () =>
        {
            Thread.CurrentThread.Name = "raft-state";
            return work();
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach | TaskCreationOptions.RunContinuationsAsynchronously,
        TaskScheduler.Default);

    public static Task Run(Action work) => Run(() =>
    {
        work();
        return true;
    });
}
