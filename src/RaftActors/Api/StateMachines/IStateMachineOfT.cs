namespace RaftActors;

/// <summary>
/// A replicated state machine that takes commands and returns results as objects. They arrive unchanged or are refused.
/// All members apply the same commands in the
/// same order, so an implementation must be deterministic: it must not depend on a clock, randomness or external state.
/// </summary>
/// <remarks>
/// Every method is called by one caller, one call at a time. To keep the log short, implement <see cref="ISnapshotOf{TState}"/> or, for a
/// state that is too large for one object, <see cref="IStreamedSnapshots"/> too; without either the log is never compacted, and is replayed
/// in full at each start.
/// <para>Commands live in the log for as long as it is kept: a new version of the application must be able to read the old ones.
/// docs/guides/deployments.md describes how commands, state and logic can change.</para>
/// </remarks>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <typeparam name="TResult">The result type of all commands.</typeparam>
public interface IStateMachine<in TCommand, out TResult>
    where TCommand : notnull
{
    /// <summary>Applies a command and answers the client that proposed it.</summary>
    /// <param name="command">The command.</param>
    /// <exception cref="CommandRejectedException">
    /// The command is refused, and has changed nothing; the proposer gets the reason. After any other exception, the command is undone,
    /// and the proposer gets <see cref="RefusalCode.CommandFailed"/>.
    /// </exception>
    TResult Apply(TCommand command);

    /// <summary>Implement this overload if the logic needs the command's log position.</summary>
    /// <param name="command">The command.</param>
    /// <param name="id">Its term and index, the same on every member.</param>
    TResult Apply(TCommand command, EntryId id) => Apply(command);

    /// <summary>Implement this overload if the logic depends on the effective version (<see cref="StateMachineVersion"/>).</summary>
    /// <param name="command">The command.</param>
    /// <param name="id">Its term and index, the same on every member.</param>
    /// <param name="version">The version that was effective when it was written: the same on every member and in every replay.</param>
    TResult Apply(TCommand command, EntryId id, int version) => Apply(command, id);

    /// <summary>
    /// The highest version of the application's logic that this class implements; a constant, 0 or more. Raise it when the logic changes
    /// or a command with a <see cref="RequiresVersionAttribute"/> is added. It becomes effective when its deployment is finalized.
    /// </summary>
    int StateMachineVersion => 0;

    /// <inheritdoc cref="IStateMachine.OnVersionRaised"/>
    void OnVersionRaised(int previous, int current)
    {
    }

    /// <summary>Answers a query without changing the state (<see cref="RaftStream{TCommand, TResult}"/>).</summary>
    /// <param name="query">What the client asks. Like the answer it goes through a serializer, so it may come from another node.</param>
    /// <exception cref="NotSupportedException">The default: this state machine answers no queries.</exception>
    object? Query(object query) => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(Query)}.");

    /// <summary>
    /// A digest of the state, for comparing members. Equal states must give equal values in every process, so do not use
    /// <c>GetHashCode</c>. Without it, members compare a digest of <see cref="ISnapshotOf{TState}.Save"/>.
    /// </summary>
    ulong StateHash() => 0;

    /// <summary>This member leads, and everything that earlier terms committed is applied.</summary>
    /// <param name="term">The term that it leads.</param>
    void OnLeaderStart(Term term)
    {
    }

    /// <summary>This member no longer leads.</summary>
    /// <param name="term">The term that it led.</param>
    /// <param name="reason">The reason, as text.</param>
    void OnLeaderStop(Term term, string reason)
    {
    }

    /// <summary>The stream is stopping on this member; the last call.</summary>
    void OnShutdown()
    {
    }
}
