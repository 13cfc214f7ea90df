using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Network.Remoting;

namespace RaftActors.Remoting;

/// <summary>The setup for an actor system that hosts members. Most of it cannot be added after the system is created.</summary>
public static class MemberSystem
{
    /// <summary>
    /// The setup of such a system: <c>ActorSystem.Create(name, MemberSystem.Setup(config))</c>. It has the serializers from the start, only
    /// one process can bind its port, a peer with a bad certificate does not shut it down, and a dead peer is not logged again at each
    /// attempt to reach it. It applies the secret in the environment variable <c>Raft__Secret</c>.
    /// </summary>
    /// <param name="config">The application's configuration; it takes precedence over what is added here, except for that secret.</param>
    /// <exception cref="RaftConfigurationException">The variable is empty, or the port would be open to anyone.</exception>
    public static ActorSystemSetup Setup(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        Config whole = SharedSecret.ApplyTo(config).WithFallback(RaftSettings.Serializers());

        // The transport checks this too, but Akka.Remote buries its exception in others.
        if (whole.GetString("akka.actor.provider", null) is "remote" or "cluster")
        {
            TlsCheck.CheckPlaintext(whole);
        }

        return BootstrapSetup.Create().WithConfig(whole).And(new LogFilterSetup([new PeerLogFilter()]));
    }
}
