using System.ComponentModel;

namespace RaftActors;

/// <summary>A backup could not be written, is not a complete and intact backup, or could not be restored.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BackupException : RaftActorsException
{
    internal BackupException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
