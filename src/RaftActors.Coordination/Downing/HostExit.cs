using Akka;
using Akka.Actor;
using Akka.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftActors.Coordination.Downing;

/// <summary>
/// Stops the host of a downed node when Akka's shutdown has run out of time. Akka.Hosting waits until the last actor has stopped, so one
/// that hangs would keep the process, and with it a voter, from being restarted.
/// </summary>
internal static class HostExit
{
    public static void AddTo(ActorSystem system)
    {
        IHostApplicationLifetime? host = DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>();
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "raft-stop-host", () =>
        {
            if (shutdown.ShutdownReason is CoordinatedShutdown.ClusterDowningReason reason)
            {
                _ = StopAfterAsync(shutdown.Run(reason));
            }

            return Task.FromResult(Done.Instance);
        });

        async Task StopAfterAsync(Task phases)
        {
            await phases.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!system.WhenTerminated.IsCompleted)
            {
                // The code that Akka.Hosting gives a downed node.
                Environment.ExitCode = -1;
                host?.StopApplication();
            }
        }
    }
}
