namespace RaftActors.Protocol;

/// <summary>A session's record of a command that was applied, and its result, with which a retry is answered.</summary>
internal sealed class RememberedResult
{
    /// <summary>Creates the record of a command that is about to be applied. Its result is stored afterwards.</summary>
    internal RememberedResult(ClientSession session, ulong serial, EntryId id)
    {
        Session = session;
        Serial = serial;
        Id = id;
    }

    /// <summary>The serial number that the client gave the command within its session. A retry has the same one.</summary>
    public ulong Serial { get; }

    /// <summary>The term and index of the log entry with which the command was applied.</summary>
    public EntryId Id { get; }

    /// <summary>The state machine's result for the command; empty if it had none, or if <see cref="IsForgotten"/> is set.</summary>
    public ReadOnlyMemory<byte> Result { get; internal set; }

    /// <summary>True if the command was applied, but its result was dropped because of the session's limit on bytes.</summary>
    public bool IsForgotten { get; internal set; }

    /// <summary>The session that the command belongs to.</summary>
    internal ClientSession Session { get; }

    /// <summary>
    /// True while this record is among the results of its session; false once commands with higher serial numbers have pushed it out.
    /// </summary>
    internal bool IsRemembered { get; set; }
}
