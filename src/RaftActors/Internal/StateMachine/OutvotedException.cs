namespace RaftActors.Internal.StateMachine;

/// <inheritdoc cref="Features.Machines.StopCause.Outvoted"/>
internal sealed class OutvotedException(string message) : RaftActorsException(message);
