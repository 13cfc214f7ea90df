namespace RaftActors;

/// <summary>An <see cref="IApply{TCommand, TResult}"/> that needs the replicated time, timers or events.</summary>
/// <typeparam name="TCommand">The command, or a base type of several.</typeparam>
/// <typeparam name="TResult">The result type that the command declares.</typeparam>
public interface ITimedApply<TCommand, TResult> : IApply<TCommand, TResult>
    where TCommand : ICommand<TResult>
{
    /// <inheritdoc cref="ITimedStateMachine{TCommand, TResult}.Apply(TCommand, IApplyContext)"/>
    TResult Apply(TCommand command, IApplyContext context);

    /// <inheritdoc/>
    TResult IApply<TCommand, TResult>.Apply(TCommand command) =>
        throw new NotSupportedException($"{GetType().Name} applies {typeof(TCommand).Name} only with an {nameof(IApplyContext)}.");
}
