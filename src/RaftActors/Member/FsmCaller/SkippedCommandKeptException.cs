namespace RaftActors.Internal.Members.FsmCaller;

/// <inheritdoc cref="Features.Machines.StopCause.SkippedCommandKept"/>
internal sealed class SkippedCommandKeptException(string message) : RaftActorsException(message);
