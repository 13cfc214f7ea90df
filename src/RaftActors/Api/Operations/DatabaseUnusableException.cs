namespace RaftActors.Databases;

/// <summary>The database of a journal or snapshot store cannot be used; the message names it and says why.</summary>
public class DatabaseUnusableException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong, and where.</param>
    /// <param name="innerException">What caused it.</param>
    public DatabaseUnusableException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}

/// <summary>Another process is using the database.</summary>
public sealed class DatabaseInUseException : DatabaseUnusableException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong, and where.</param>
    /// <param name="innerException">What caused it.</param>
    public DatabaseInUseException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
