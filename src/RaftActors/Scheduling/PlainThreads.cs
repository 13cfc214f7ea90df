using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>Threads that take their work in the order of its arrival.</summary>
internal sealed class PlainThreads(string id, int maxThreads) : WorkerThreads(id)
{
    protected override int ThreadLimit => maxThreads;

    public override void Execute(IRunnable run) => Queue(run);

    protected override void Run(IRunnable work) => work.Run();
}
