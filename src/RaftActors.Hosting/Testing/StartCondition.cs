using Akka.Actor;
using Akka.Actor.Setup;

namespace RaftActors.Hosting.Testing;

/// <summary>What the start of a test node waits for besides its streams. RaftActors.Coordination adds the node's Akka.Cluster.</summary>
internal sealed class StartCondition(Func<ActorSystem, CancellationToken, Task<bool>> isMet) : Setup
{
    public static Task<bool> IsMetAsync(ActorSystem system, CancellationToken cancellation) =>
        system.Settings.Setup.Get<StartCondition>() is { HasValue: true } condition
            ? condition.Value.AskAsync(system, cancellation)
            : Task.FromResult(true);

    private Task<bool> AskAsync(ActorSystem system, CancellationToken cancellation) => isMet(system, cancellation);
}
