namespace RaftActors;

/// <summary>The part of an <see cref="IStateMachine{TCommand}"/> that applies one type of command.</summary>
/// <typeparam name="TCommand">The command, or a base type of several.</typeparam>
/// <typeparam name="TResult">The result type that the command declares.</typeparam>
public interface IApply<TCommand, TResult>
    where TCommand : ICommand<TResult>
{
    /// <inheritdoc cref="IStateMachine{TCommand, TResult}.Apply(TCommand)"/>
    TResult Apply(TCommand command);

    /// <summary>Implement this too if the logic needs the command's log position or the effective state machine version.</summary>
    /// <param name="command">The command.</param>
    /// <param name="id">Its term and index, the same on every member.</param>
    /// <param name="version">The version that was effective when it was written.</param>
    TResult Apply(TCommand command, EntryId id, int version) => Apply(command);
}
