namespace RaftActors;

/// <summary>The result of sending a message to another member (<see cref="RaftStream.SendMessage"/>).</summary>
public enum MessageResult
{
    /// <summary>Queued for at-most-once delivery: it may still be lost without notice.</summary>
    Queued = 0,

    /// <summary>Not sent: it is larger than <c>max-user-message-size</c>.</summary>
    TooLarge = 1,

    /// <summary>Not sent: this member knows of no other member with that id.</summary>
    UnknownMember = 2,

    /// <summary>Not sent: more than <c>user-message-queue-bytes</c> wait for that member already.</summary>
    QueueFull = 3,

    /// <summary>Not sent: the stream does not run here, or is just starting.</summary>
    NotRunning = 4,
}
