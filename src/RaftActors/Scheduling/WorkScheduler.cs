using System.Runtime.CompilerServices;
using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// All that the runtime asks of its threads, apart from running actors (see README.md). Under other dispatchers, as in virtual time,
/// each Try method declines, and the caller does the work in the ordinary way.
/// </summary>
internal static class WorkScheduler
{
    /// <summary>The calling thread is a consensus thread that takes more work.</summary>
    public static bool IsOnConsensusThread => ConsensusThreads.Current?.IsOpen == true;

    /// <summary>Runs user code later on this consensus thread, where it is measured and watched.</summary>
    public static bool TryRunHere(IGuest userCode) => ConsensusThreads.Current?.TryAdd(userCode) == true;

    /// <summary>Runs work after everything that is waiting for the consensus threads.</summary>
    public static bool TryDefer(IRunnable work) => ConsensusThreads.TryDefer(work);

    /// <summary>
    /// Ends with the task, after the limit, which may be infinite, or with the token; the caller finds out which. It continues on a thread
    /// where the application may block, also while the thread pool is exhausted.
    /// </summary>
    public static Task WaitAsync(Task task, TimeSpan limit, CancellationToken token) => Continuations.Shared.WaitAsync(task, limit, token);

    /// <summary>Continues on the thread pool, so that long work delays neither consensus nor a state machine.</summary>
    public static ConfiguredTaskAwaitable LeaveActorThread() =>
        Task.CompletedTask.ConfigureAwait(WorkerThreads.IsCurrent ? ConfigureAwaitOptions.ForceYielding : ConfigureAwaitOptions.None);
}
