using Akka.Configuration;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Dispatch;

/// <summary>
/// Runs the consensus actors (<c>raft-actors.dispatchers.consensus</c>). When one of them sends to another, the receiver runs next on the
/// same thread, so a message passes through all of them without a thread wake-up. A wake-up costs more than all the actors' work for an
/// entry. braft's bthread execution queues use the same idea.
/// </summary>
/// <remarks>
/// A dispatcher names it by <c>executor = "RaftActors.Dispatch.ConsensusExecutor, RaftActors"</c>. It has its own threads, at most
/// <c>max-threads</c> of the dispatcher's section (0: as many as there are processors), started when there is work for them. Nothing that
/// runs on it may block.
/// </remarks>
internal sealed class ConsensusExecutor : ExecutorServiceConfigurator
{
    internal const int MaxThreads = 64;

    private readonly int _threads;

    /// <summary>Created by the actor system.</summary>
    /// <param name="config">The dispatcher's section.</param>
    /// <param name="prerequisites">What the actor system gives to dispatchers.</param>
    /// <exception cref="ConfigurationException"><c>max-threads</c> is not within 0 to 64.</exception>
    public ConsensusExecutor(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites)
    {
        int threads = config.GetInt("max-threads", 0);
        if (threads is < 0 or > MaxThreads)
        {
            throw new ConfigurationException($"max-threads of the dispatcher of consensus is {threads}; allowed are 0 (as many as there are processors) to {MaxThreads}.");
        }

        _threads = threads > 0 ? threads : Math.Min(Environment.ProcessorCount, MaxThreads);
    }

    /// <inheritdoc/>
    public override ExecutorService Produce(string id) =>
        DirectExecutors.Add(Prerequisites, new ConsensusThreads(id, _threads, ConsensusThreads.UsualTurn));
}
