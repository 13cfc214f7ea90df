namespace RaftActors;

/// <summary>
/// A type or value of a typed stream cannot be stored or returned unchanged. For a command, it is thrown before the command is proposed.
/// For a result, the command has been applied, and the message says so.
/// </summary>
public sealed class RaftSerializationException : RaftActorsException
{
    internal RaftSerializationException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>True if only the result or answer is affected. The command has been applied and must not be repeated.</summary>
    public bool IsApplied { get; internal init; }

    internal static RaftSerializationException CannotStore(string path, string reason, Exception? cause = null) => new(
        $"{path} cannot be stored: {reason} Change the member, exclude it with [NonSerialized] ([field: NonSerialized] on a property), "
        + "or bind an Akka serializer to the outermost type.",
        cause);
}
