namespace RaftActors.Node.Migration;

/// <summary>Ends a copy or a verification. Its message is for the operator, and never has a connection string.</summary>
internal sealed class MigrationException(string message, int code = ExitCode.Failure, Exception? inner = null)
    : RaftActorsException(message, inner)
{
    public int Code => code;
}
