using Akka.Actor;

namespace RaftActors.Internal.TypedMachines;

/// <summary>Work on a large state takes seconds. The pool has few threads, and timers and requests need them.</summary>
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
