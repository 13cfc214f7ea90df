namespace RaftActors;

/// <summary>
/// An <see cref="IStateMachine{TCommand, TResult}"/> that needs the replicated time or timers. For commands that declare their result
/// types, use <see cref="ITimedApply{TCommand, TResult}"/> instead.
/// </summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <typeparam name="TResult">The result type of all commands.</typeparam>
public interface ITimedStateMachine<in TCommand, out TResult> : IStateMachine<TCommand, TResult>
    where TCommand : notnull
{
    /// <summary>Applies a command that a client has proposed or a timer has fired.</summary>
    /// <param name="command">The command.</param>
    /// <param name="context">The time and the timers; valid only during the call.</param>
    /// <exception cref="CommandRejectedException">
    /// The command is refused, and has changed nothing. Any other exception fails the command, which is undone.
    /// </exception>
    TResult Apply(TCommand command, IApplyContext context);

    /// <inheritdoc/>
    TResult IStateMachine<TCommand, TResult>.Apply(TCommand command) =>
        throw new NotSupportedException($"{GetType().Name} applies commands only with an {nameof(IApplyContext)}.");
}
