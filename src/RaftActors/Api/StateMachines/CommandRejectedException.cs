namespace RaftActors;

/// <summary>
/// A typed state machine rejects a command. Throw it from <see cref="IStateMachine{TCommand, TResult}.Apply(TCommand)"/> before changing
/// anything; the call that proposed the command then throws it too. The reason must be the same on every member.
/// </summary>
public sealed class CommandRejectedException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="reason">Why the command is refused, for the proposer.</param>
    public CommandRejectedException(string reason)
        : base(reason)
    {
    }
}
