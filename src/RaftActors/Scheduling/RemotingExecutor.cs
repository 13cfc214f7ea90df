using Akka.Configuration;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Dispatch;

/// <summary>
/// Runs Akka.Remote, and with it the application's serializers, on threads of its own (serializers.conf). So members can connect
/// while the .NET thread pool is exhausted.
/// </summary>
internal sealed class RemotingExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    private const int MaxThreads = 32;

    public override ExecutorService Produce(string id) => new PlainThreads(id, MaxThreads);
}
