using Akka.Actor;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Present in an actor system whose host runs in the Development environment. It changes log levels, and nothing else.</summary>
internal sealed class DevelopmentMode : IExtension
{
    public static void Enable(ActorSystem system) => system.WithExtension<DevelopmentMode, Provider>();

    public static bool IsOn(ActorSystem system) => system.HasExtension<DevelopmentMode>();

    private sealed class Provider : ExtensionIdProvider<DevelopmentMode>
    {
        public override DevelopmentMode CreateExtension(ExtendedActorSystem system) => new();
    }
}
