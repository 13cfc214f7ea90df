using Akka;
using Akka.Actor;

namespace RaftActors.Journal;

/// <summary>The thread that writes a plugin's files outlives its actor, and <c>PostStop</c> cannot wait for it without blocking.</summary>
internal static class PluginShutdown
{
    // The last phase, which stops the actors: until then they may persist.
    private const string Phase = CoordinatedShutdown.PhaseActorSystemTerminate;

    /// <summary>Lets the coordinated shutdown end only when the plugin has closed its files, or the time of its last phase is up.</summary>
    public static void WaitFor(Task closed, ActorSystem system, string directory)
    {
        if (!system.Settings.CoordinatedShutdownTerminateActorSystem)
        {
            return; // The plugin goes on after such a shutdown.
        }

        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(Phase, $"close the files in {directory}", async () =>
        {
            // Akka's own limit ends with the system's scheduler.
            await closed.WaitAsync(shutdown.Timeout(Phase)).ConfigureAwait(false);
            return Done.Instance;
        });
    }
}
