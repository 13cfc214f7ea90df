namespace RaftActors;

/// <summary>The base of this library's exceptions.</summary>
public class RaftActorsException : Exception
{
    /// <summary>Creates an exception.</summary>
    /// <param name="message">What happened.</param>
    /// <param name="innerException">What caused it.</param>
    public RaftActorsException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
