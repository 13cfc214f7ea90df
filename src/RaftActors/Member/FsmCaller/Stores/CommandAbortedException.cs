namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The store has failed a command, whatever its handler has made of the error. The store itself is intact.</summary>
internal sealed class CommandAbortedException(string message, Exception? cause = null) : Exception(message, cause);
