namespace RaftActors.Internal.Members.Node;

/// <summary>From the node: recovered, taking part.</summary>
internal sealed record NodeStarted;

/// <summary>From the node: it stops for good, because going on could break a promise.</summary>
/// <param name="Reason">For people.</param>
/// <param name="Cause">Decides the remedy.</param>
/// <param name="IsOfState">The state machine or its store could not start, and the journal is not to blame.</param>
internal sealed record NodeFailed(string Reason, Exception? Cause, bool IsOfState = false);

/// <summary>From the node: it ends on purpose, to start again at once with a new state machine.</summary>
internal sealed record NodeRestarts;

/// <summary>From the node: as asked, it has drained and ends.</summary>
internal sealed record NodeDrained;

/// <summary>From the node: the state machine is in its error state; consensus goes on.</summary>
internal sealed record StateMachineFailed(string Reason, Exception Cause, bool IsAtEntry);
