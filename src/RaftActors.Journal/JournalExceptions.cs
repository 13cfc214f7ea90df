using RaftActors.Storage;

namespace RaftActors.Journal;

/// <summary>An operation of the write-ahead log or the snapshot store failed; the message says what and where.</summary>
public class JournalException : Exception
{
    /// <summary>Creates the exception.</summary>
    public JournalException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}

/// <summary>
/// The log is damaged in a place that no crash explains, so nothing was opened and nothing changed. docs/reference/log-store.md says what
/// to do.
/// </summary>
public sealed class JournalDamagedException : JournalException
{
    /// <summary>Creates the exception.</summary>
    public JournalDamagedException(string file, long offset, string what)
        : base($"The journal is damaged: {file}, offset {offset}: {what} This is not a torn write after a crash, so nothing was discarded. " +
               "Replace the node (docs/operations/membership.md), or run 'raftactors journal repair', " +
               "which keeps only the records before the damage.")
    {
        File = file;
        Offset = offset;
        HResult = JournalErrors.Damaged;
    }

    /// <summary>The records before the damage account for the deletion of the segments up to this number.</summary>
    internal ulong TrimmedTo { get; set; }

    /// <summary>The damaged file.</summary>
    public string File { get; }

    /// <summary>Where in the file the damage begins.</summary>
    public long Offset { get; }
}

/// <summary>
/// There is no disk space for the write; nothing of it was stored. Reads continue, and writes resume once space is available.
/// </summary>
public sealed class JournalFullException : JournalException
{
    /// <summary>Creates the exception.</summary>
    public JournalFullException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}

/// <summary>A write or sync failed. The contents of the disk are unknown, so the log accepts no writes until it is reopened.</summary>
public sealed class JournalFailedException : JournalException
{
    /// <summary>Creates the exception.</summary>
    public JournalFailedException(string message, Exception? innerException = null)
        : base(message, innerException) => HResult = JournalErrors.Failed;

    internal static JournalFailedException At(string directory, string path, Exception cause) =>
        new($"The journal in {directory} failed and refuses writes until it is reopened: {path}: {cause.Message}", cause);
}

/// <summary>Another process, or another log in this process, is using the directory.</summary>
public sealed class JournalInUseException : JournalException
{
    /// <summary>Creates the exception.</summary>
    public JournalInUseException(string message)
        : base(message)
    {
    }
}
