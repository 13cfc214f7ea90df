using Akka.Actor;

namespace RaftActors.Threads;

/// <summary>
/// Runs work on a state that takes seconds or waits for the disk, on a thread that ends with it. The pool has few threads, and
/// requests need them.
/// </summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class OwnThread
{
    /// <summary>Marks the scheduler of RaftActors, which not every assembly with this file can name.</summary>
    public interface IRealTime;

    /// <summary>Only with Akka's scheduler or ours. Another may keep virtual time, in which nothing may happen beside it.</summary>
    public static bool IsAllowed(ActorSystem system) => system.Scheduler is HashedWheelTimerScheduler or IRealTime;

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
