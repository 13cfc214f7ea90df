namespace RaftActors.TestKit;

/// <summary><see cref="StateMachineCheck"/> has found a mistake. The message names the command and the likely cause.</summary>
public sealed class StateMachineCheckException : Exception
{
    internal StateMachineCheckException(string message, Exception? cause = null)
        : base(message, cause)
    {
    }
}
