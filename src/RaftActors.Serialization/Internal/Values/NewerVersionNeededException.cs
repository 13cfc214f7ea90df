namespace RaftActors.Internal.Values;

/// <summary>An entry or snapshot holds something that this version of the application does not know. The member pauses.</summary>
internal sealed class NewerVersionNeededException(string message, Exception? inner = null) : RaftActorsException(message, inner);
