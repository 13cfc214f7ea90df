using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors;

/// <summary>Adapts a typed state machine for a <see cref="StreamDefinition"/>, and gives clients typed access to its stream.</summary>
public static class TypedStreams
{
    /// <summary>A typed state machine for <see cref="StreamDefinition.StateMachine"/>.</summary>
    /// <param name="system">The actor system whose serializers carry commands, results and snapshots.</param>
    /// <param name="create">Creates an empty state machine; called at each start, and after a command has thrown.</param>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The result type of all commands.</typeparam>
    public static Func<IStateMachine> StateMachineOf<TCommand, TResult>(ActorSystem system, Func<IStateMachine<TCommand, TResult>> create)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(create);
        ObjectCodec codec = new((ExtendedActorSystem)system);
        return () => new TypedStateMachine<TCommand, TResult>(create(), codec, create);
    }

    /// <summary>The same for state machines whose type is known at run time only, such as those of a container.</summary>
    /// <param name="system">The actor system whose serializers carry commands, results and snapshots.</param>
    /// <param name="create">Creates an <see cref="IStateMachine"/> or an <see cref="IStateMachine{TCommand, TResult}"/>.</param>
    /// <exception cref="ArgumentException">Thrown when the state machine is created, if it is neither.</exception>
    public static Func<IStateMachine> StateMachineOf(ActorSystem system, Func<object> create)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(create);
        return () => create() switch
        {
            IStateMachine machine => machine,
            object typed when TypedStateMachine.IsOne(typed.GetType()) =>
                TypedStateMachine.Wrap(typed, (ExtendedActorSystem)system, create),
            object other => throw new ArgumentException($"{other.GetType()} implements neither {nameof(IStateMachine)} nor IStateMachine<TCommand, TResult>.", nameof(create)),
        };
    }

    /// <summary>A typed handle for a stream that runs a typed state machine.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="system">The actor system that it runs in.</param>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The result type of all commands.</typeparam>
    public static RaftStream<TCommand, TResult> Typed<TCommand, TResult>(this RaftStream stream, ActorSystem system)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(stream);
        return Task.FromResult(stream).Typed<TCommand, TResult>(system);
    }

    /// <summary>The same for a stream that is still starting. Calls wait until it has started.</summary>
    /// <param name="starting">Completes when the stream has started.</param>
    /// <param name="system">The actor system that it runs in.</param>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The result type of all commands.</typeparam>
    public static RaftStream<TCommand, TResult> Typed<TCommand, TResult>(this Task<RaftStream> starting, ActorSystem system)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(starting);
        ArgumentNullException.ThrowIfNull(system);
        return new RaftStream<TCommand, TResult>(starting, new ObjectCodec((ExtendedActorSystem)system));
    }

    /// <summary>The same for commands that declare their result types.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="system">The actor system that it runs in.</param>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    public static RaftStream<TCommand> Typed<TCommand>(this RaftStream stream, ActorSystem system)
        where TCommand : notnull => new(stream.Typed<TCommand, object?>(system));
}
