namespace RaftActors;

/// <summary>An <see cref="IApply{TCommand}"/> that needs the replicated time, timers or events.</summary>
/// <typeparam name="TCommand">The command, or a base type of several. It is no <see cref="ICommand{TResult}"/>.</typeparam>
public interface ITimedApply<TCommand> : IApply<TCommand>
{
    /// <inheritdoc cref="ITimedStateMachine{TCommand, TResult}.Apply(TCommand, IApplyContext)"/>
    void Apply(TCommand command, IApplyContext context);

    /// <inheritdoc/>
    void IApply<TCommand>.Apply(TCommand command) =>
        throw new NotSupportedException($"{GetType().Name} applies {typeof(TCommand).Name} only with an {nameof(IApplyContext)}.");
}
