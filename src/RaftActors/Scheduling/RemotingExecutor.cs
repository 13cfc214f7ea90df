using Akka.Configuration;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Dispatch;

/// <summary>
/// Runs Akka.Remote, and with it the application's serializers, on threads of its own (serializers.conf). On the .NET thread pool slow
/// serializers would delay Akka's scheduler, which drives the heartbeats of consensus.
/// </summary>
internal sealed class RemotingExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    private const int MaxThreads = 32;

    public override ExecutorService Produce(string id) => new PlainThreads(id, MaxThreads);
}
