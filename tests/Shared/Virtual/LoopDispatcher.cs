using Akka.Configuration;
using Akka.Dispatch;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>Runs a dispatcher's actors on the <see cref="EventLoop"/>.</summary>
internal sealed class LoopDispatcher : MessageDispatcherConfigurator
{
    private readonly Queued _dispatcher;

    public LoopDispatcher(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _dispatcher = new Queued(this, Machine.Of(prerequisites.Settings.Config)) { Throughput = 8 };

    public override MessageDispatcher Dispatcher() => _dispatcher;

    private sealed class Queued(MessageDispatcherConfigurator configurator, Machine machine) : MessageDispatcher(configurator)
    {
        protected override void ExecuteTask(IRunnable run) => machine.Run(run);

        protected override void Shutdown()
        {
        }
    }
}
