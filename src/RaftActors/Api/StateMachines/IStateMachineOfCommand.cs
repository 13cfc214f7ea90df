using RaftActors.Internal.Client.Codecs;

namespace RaftActors;

/// <summary>
/// A state machine whose commands and queries declare their own result types. It implements <see cref="IApply{TCommand, TResult}"/> for
/// each command, or <see cref="IApply{TCommand}"/> for one without a result, and <see cref="IAnswer{TQuery, TAnswer}"/> for each query.
/// The stream does not start if a command has no handler.
/// </summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
public interface IStateMachine<in TCommand> : IStateMachine<TCommand, object?>
    where TCommand : notnull
{
    /// <inheritdoc/>
    object? IStateMachine<TCommand, object?>.Apply(TCommand command) => Handlers.Apply(this, command, default, StateMachineVersion);

    /// <inheritdoc/>
    object? IStateMachine<TCommand, object?>.Apply(TCommand command, EntryId id, int version) => Handlers.Apply(this, command, id, version);

    /// <inheritdoc/>
    object? IStateMachine<TCommand, object?>.Query(object query) => Handlers.Answer(this, query);
}
