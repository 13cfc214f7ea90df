namespace RaftActors.Protocol;

/// <summary>What the session table has decided about a committed entry that belongs to a session, or controls one.</summary>
internal enum SessionDecision : byte
{
    /// <summary>The command is new. Apply it, and pass its result to <see cref="SessionTable.Complete"/>.</summary>
    Apply = 0,

    /// <summary>The command is a retry of one that was applied. Answer it with the first result, and do not apply it.</summary>
    Duplicate = 1,

    /// <summary>The session does not exist, or no longer does. The entry must not be applied.</summary>
    NoSession = 2,

    /// <summary>
    /// The command's serial number is below those that the session remembers, so it may have been applied before. It must not be applied.
    /// </summary>
    SerialTooOld = 3,

    /// <summary>The entry only controlled sessions, such as opening one, and the table has carried it out.</summary>
    Done = 4,
}

/// <summary>The session table's decision about one entry, which is the same on every member.</summary>
/// <param name="Decision">What to do.</param>
/// <param name="Result">
/// For <see cref="SessionDecision.Apply"/>, the record to pass to <see cref="SessionTable.Complete"/>. For
/// <see cref="SessionDecision.Duplicate"/>, the record of the first execution. Null otherwise.
/// </param>
internal readonly record struct SessionVerdict(SessionDecision Decision, RememberedResult? Result = null);
