using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;

namespace RaftActors.Remoting;

/// <summary>The setup for an actor system that hosts members. Most of it cannot be added after the system is created.</summary>
public static class MemberSystem
{
    /// <summary>
    /// The setup of such a system: <c>ActorSystem.Create(name, MemberSystem.Setup(config))</c>. It has the serializers from the start, only
    /// one process can bind its port, a peer with a bad certificate does not shut it down, and a dead peer is not logged again at each
    /// attempt to reach it.
    /// </summary>
    /// <param name="config">The application's configuration; it takes precedence over what is added here.</param>
    public static ActorSystemSetup Setup(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return BootstrapSetup.Create().WithConfig(config.WithFallback(RaftSettings.Serializers())).And(new LogFilterSetup([new PeerLogFilter()]));
    }
}
