namespace RaftActors;

/// <summary>The part of an <see cref="IStateMachine{TCommand}"/> that applies one type of command without a result.</summary>
/// <typeparam name="TCommand">The command, or a base type of several. It is no <see cref="ICommand{TResult}"/>.</typeparam>
public interface IApply<TCommand>
{
    /// <inheritdoc cref="IStateMachine{TCommand, TResult}.Apply(TCommand)"/>
    void Apply(TCommand command);

    /// <inheritdoc cref="IApply{TCommand, TResult}.Apply(TCommand, EntryId, int)"/>
    void Apply(TCommand command, EntryId id, int version) => Apply(command);
}
