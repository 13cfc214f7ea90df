using Akka.Actor;
using Akka.Actor.Setup;

namespace RaftActors.Internal.Members;

/// <summary>Lets a package that does not reference RaftActors.Hosting start a declared stream before the host does.</summary>
/// <param name="start">Starts the stream of that name, unless that has happened. Null if none is declared.</param>
internal sealed class HostedStreams(Func<ActorSystem, string, HostedStreams.Started?> start) : Setup
{
    /// <summary>The application's actor system, which is created now if need be; null if it has none.</summary>
    public static ActorSystem? SystemOf(IServiceProvider services)
    {
        _ = services.GetService(typeof(Preparation));
        return (ActorSystem?)services.GetService(typeof(ActorSystem));
    }

    public static Started? Start(ActorSystem system, string name) =>
        system.Settings.Setup.Get<HostedStreams>() is { HasValue: true } streams ? streams.Value.StartIn(system, name) : null;

    private Started? StartIn(ActorSystem system, string name) => start(system, name);

    /// <summary>A stream, and the life cycle of its host.</summary>
    public sealed record Started(Task<RaftStream> Stream, CancellationToken HostStarted, CancellationToken HostStopping);

    /// <summary>A service whose creation has to precede that of the actor system.</summary>
    public sealed class Preparation;
}
