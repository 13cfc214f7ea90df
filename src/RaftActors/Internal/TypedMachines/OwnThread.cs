using Akka.Actor;
using RaftActors.Internal.Timing;

namespace RaftActors.Internal.TypedMachines;

/// <summary>Work on a large state takes seconds. The pool has few threads, and timers and requests need them.</summary>
internal static class OwnThread
{
    /// <summary>False in virtual time, where nothing may happen beside the scheduler.</summary>
    public static bool IsAllowed(ActorSystem system) => system.Scheduler is not ITimerSource;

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
