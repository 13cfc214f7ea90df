using Akka.Configuration;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Dispatch;

/// <summary>
/// Runs state machines and observers (<c>raft-actors.dispatchers.user-code</c>). Fast ones run inline on the consensus thread, which saves
/// a wake-up; slow or blocking ones run on dedicated threads. Their run times are measured continuously.
/// </summary>
/// <remarks>A dispatcher names it by <c>executor = "RaftActors.Dispatch.UserCodeExecutor, RaftActors"</c>.</remarks>
internal sealed class UserCodeExecutor : ExecutorServiceConfigurator
{
    private const string Threads = "dedicated-thread-pool.thread-count";

    private readonly int _threads;

    /// <summary>Created by the actor system.</summary>
    /// <param name="config">The dispatcher's section.</param>
    /// <param name="prerequisites">What the actor system gives to dispatchers.</param>
    /// <exception cref="ConfigurationException"><c>dedicated-thread-pool.thread-count</c> is below 1.</exception>
    public UserCodeExecutor(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites)
    {
        _threads = config.GetInt(Threads, 4);
        if (_threads < 1)
        {
            throw new ConfigurationException($"{Threads} of the dispatcher of user code is {_threads}; it must be 1 or more.");
        }
    }

    /// <inheritdoc/>
    public override ExecutorService Produce(string id) =>
        DirectExecutors.Add(Prerequisites, new UserCodeThreads(id, _threads, TimeProvider.System));
}
