using Akka.Actor;

namespace RaftActors;

/// <summary>
/// Creates the state machines of streams that HOCON configures (<c>state-machine = "Type, Assembly"</c>). A class named there may also be
/// an <see cref="IStateMachine"/> itself, with a constructor that is parameterless or takes the stream's
/// <see cref="Akka.Configuration.Config"/>.
/// </summary>
public interface IStateMachineFactory
{
    /// <summary>Creates a new, empty state machine; called each time the member starts.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="system">The actor system that hosts it.</param>
    IStateMachine Create(StreamId stream, ExtendedActorSystem system);
}
