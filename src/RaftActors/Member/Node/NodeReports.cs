namespace RaftActors.Internal.Members.Node;

/// <summary>Tells the stream's actor that its node has recovered from the journal, and now takes part in the stream.</summary>
internal sealed record NodeStarted;

/// <summary>Tells the stream's actor that its node is ending after a failure, because continuing could break a guarantee.</summary>
/// <param name="Reason">The explanation for operators.</param>
/// <param name="Cause">The exception, if there is one. It decides the remedy.</param>
/// <param name="IsOfState">True if the state machine or its store could not start, and the journal is not to blame.</param>
internal sealed record NodeFailed(string Reason, Exception? Cause, bool IsOfState = false);

/// <summary>
/// Tells the stream's actor that its node is ending on purpose, and is to be started again at once with a new state machine.
/// </summary>
internal sealed record NodeRestarts;

/// <summary>Tells the stream's actor that its node has finished the graceful stop that was asked of it, and is ending.</summary>
internal sealed record NodeDrained;

/// <summary>
/// Tells the stream's actor that the state machine has failed and applies nothing more. The node still votes and stores the log.
/// <c>IsAtEntry</c> is true if applying an entry caused the failure.
/// </summary>
internal sealed record StateMachineFailed(string Reason, Exception Cause, bool IsAtEntry);
