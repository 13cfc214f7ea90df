namespace RaftActors;

/// <summary>A setting is unknown, invalid or contradicts another.</summary>
public sealed class RaftConfigurationException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="key">The setting.</param>
    /// <param name="value">Its value, as written.</param>
    /// <param name="allowed">What would be allowed.</param>
    /// <param name="innerException">What caused it.</param>
    public RaftConfigurationException(string key, string? value, string allowed, Exception? innerException = null)
        : base(value is null ? $"Setting '{key}': {allowed}" : $"Setting '{key}' is '{value}': {allowed}", innerException)
    {
        Key = key;
        Value = value;
        Allowed = allowed;
    }

    /// <summary>The setting.</summary>
    public string Key { get; }

    /// <summary>Its value, as written; null when that does not matter.</summary>
    public string? Value { get; }

    /// <summary>What would be allowed.</summary>
    public string Allowed { get; }
}

/// <summary>This node does not run the stream that was asked for, or a catalog does not have it.</summary>
public sealed class StreamNotFoundException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="stream">The stream.</param>
    public StreamNotFoundException(StreamId stream)
        : base($"Stream {stream} does not run on this node.") => Stream = stream;

    internal StreamNotFoundException(StreamId stream, string message)
        : base(message) => Stream = stream;

    /// <summary>The stream; the default for a name that a catalog does not know.</summary>
    public StreamId Stream { get; }
}

/// <summary>A stream could not be started.</summary>
public sealed class StreamStartException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="reason">Why.</param>
    /// <param name="innerException">What caused it.</param>
    public StreamStartException(StreamId stream, string reason, Exception? innerException = null)
        : base($"Stream {stream} could not be started: {reason}", innerException) => Stream = stream;

    internal StreamStartException(StreamDefinition stream, string reason, Exception? innerException)
        : base($"Stream {stream.Label} could not be started: {reason}", innerException) => Stream = stream.Id;

    /// <summary>The stream.</summary>
    public StreamId Stream { get; }
}

/// <summary>The journal holds something that this version did not write or cannot have written.</summary>
public sealed class JournalCorruptException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="persistenceId">The persistence ID.</param>
    /// <param name="sequenceNr">The sequence number of the event.</param>
    /// <param name="what">What is wrong there.</param>
    /// <param name="innerException">What caused it.</param>
    public JournalCorruptException(string persistenceId, long sequenceNr, string what, Exception? innerException = null)
        : base($"The journal of '{persistenceId}' is damaged at sequence number {sequenceNr}: {what}. Nothing was repaired. Replace this member, or restore the whole cluster from a backup.", innerException)
    {
        PersistenceId = persistenceId;
        SequenceNr = sequenceNr;
    }

    /// <summary>The persistence ID.</summary>
    public string PersistenceId { get; }

    /// <summary>The sequence number of the event.</summary>
    public long SequenceNr { get; }
}
